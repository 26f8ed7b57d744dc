import type { Client } from "@flotilla/client";
import type { Identities } from "../plan/identities.js";

/** Describes each connected container that has another address than the plan has promised. */
export async function differingAddresses(
  api: Pick<Client, "network">,
  projects: readonly { readonly identities?: Identities }[],
): Promise<string[]> {
  const kept = new Map(projects.flatMap(({ identities = {} }) => Object.entries(identities)));
  const { attachments } = await api.network();
  return attachments.flatMap(({ unit, address, networks }) => {
    const promised = new Map(Object.entries(kept.get(unit)?.addresses ?? {}));
    return networks.flatMap(({ name, own }) => {
      const [wanted, actual] = [promised.get(name), own?.address ?? address];
      if (wanted === undefined || wanted === actual) return [];
      return `${unit}: it has the address ${actual} on ${name} instead of ${wanted}`;
    });
  });
}
