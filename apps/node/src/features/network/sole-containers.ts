import type { Attachment } from "./attachments.js";

type Member = Pick<Attachment, "unit" | "address" | "networks">;

/** A container that is the only one of its service on a network. */
export interface SoleContainer {
  readonly address: string;
  /** The `NETWORK/ALIAS` by whose service address the others know it. */
  readonly service: string;
  /** Its `container_name` and `hostname` as `NETWORK/ALIAS`, if they may resolve to that address. */
  readonly synonyms: readonly string[];
}

/**
 * Finds the containers of a network that can be known by one address, as in Docker. Programs such as Redis Sentinel
 * take a name's address and the source of a connection for two servers.
 */
export function soleContainers(records: {
  readonly name: string;
  readonly members: readonly Member[];
}): SoleContainer[] {
  const { name: network, members } = records;
  const joined = members.flatMap(({ unit, address, networks }) =>
    networks
      .filter(({ name }) => name === network)
      .map(({ aliases }) => ({ unit, address, aliases })),
  );
  const counts = new Map<string, number>();
  for (const { aliases } of joined) {
    for (const alias of new Set(aliases)) counts.set(alias, (counts.get(alias) ?? 0) + 1);
  }
  return joined.flatMap(({ unit, address, aliases }) => {
    const own = aliases.filter((alias) => counts.get(alias) === 1);
    if (own.length === 0) return [];
    const stem = unit.replace(/(?:-pod)?@.*|\.service$/, "");
    const index = own.findIndex((alias) => stem.endsWith(`-${alias}`));
    const alias = own[Math.max(0, index)]!;
    // On a network of several projects, another service of that name may join at any time. A client
    // that had cached its address for a synonym would then reach the wrong one.
    const isPrivate = index >= 0 && network.startsWith(`${stem.slice(0, -alias.length - 1)}_`);
    const synonyms = isPrivate ? own.slice(index + 1).map((one) => `${network}/${one}`) : [];
    return { address, service: `${network}/${alias}`, synonyms };
  });
}
