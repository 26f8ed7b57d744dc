import { isDeepStrictEqual } from "node:util";
import { contains } from "@flotilla/network/internal";
import type { ContainerNetwork, ContainerSection } from "@flotilla/units";
import type { AttachmentRecord } from "./records.js";

type Joined = AttachmentRecord["networks"][number];

/**
 * Tells whether a worker may store an attachment of one of its units. Without this check it could give
 * itself another service's alias, and so receive that service's connections.
 */
export function mayAttach(
  record: AttachmentRecord,
  stored: AttachmentRecord | undefined,
  declared: Pick<ContainerSection, "networks" | "instanceNames"> | undefined,
): boolean {
  // During a rolling update, the running container belongs to the unit's previous file.
  const anyHealth = { healthy: true, listens: true };
  if (stored && isDeepStrictEqual({ ...stored, ...anyHealth }, { ...record, ...anyHealth })) {
    return true;
  }
  if (declared === undefined) return false;
  const isDeclared = ({ name, aliases, own }: Joined): boolean =>
    declared.networks.some(
      (network) =>
        matches(network.name, name) && allMatch(network.aliases, aliases) && mayHave(own, network),
    );
  // A host name that is derived from ContainerName= loses the `%` of its specifiers.
  const hasSpecifier = declared.instanceNames.some((name) => name.includes("%"));
  return (
    record.networks.every(isDeclared) &&
    (hasSpecifier || allMatch(declared.instanceNames, record.names))
  );
}

/** Tells whether a unit's file names all networks of an attachment. */
export function declaresNetworks(
  declared: readonly ContainerNetwork[],
  { networks }: AttachmentRecord,
): boolean {
  return networks.every(({ name }) => declared.some((network) => matches(network.name, name)));
}

/** Every machine routes the subnet that a record names. */
function mayHave(own: Joined["own"], { pool, ip }: ContainerNetwork): boolean {
  if (own === undefined) return true;
  const isSame =
    own.subnet === pool?.subnet && own.gateway === pool.gateway && own.driver === pool.driver;
  return isSame && own.address === (ip ?? own.address) && contains(own.subnet, own.address);
}

function allMatch(patterns: readonly string[], names: readonly string[]): boolean {
  return (
    names.length <= patterns.length &&
    names.every((name) => patterns.some((pattern) => matches(pattern, name)))
  );
}

/** Specifiers that only the machine can expand, such as `%H`, stand for any text. */
function matches(pattern: string, name: string): boolean {
  const [head = "", ...rest] = pattern.split(/%./);
  return rest.length === 0 ? name === head : name.startsWith(head) && name.endsWith(rest.at(-1)!);
}
