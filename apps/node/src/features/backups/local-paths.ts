import { nameOfMachine } from "../../state/roster.js";
import { DataMap } from "../data/index.js";
import { mountsInEffect } from "../local-paths/index.js";
import type { Item, Known, Omitted } from "./items.js";

const IN_PLACE = "it is mounted in place; backups have only the copy that the last up has stored";

/**
 * Adds the local paths that containers mount in place of their uploads to the data that is left out, unless
 * an item has them. An upload that no container writes to for that reason is not listed.
 */
export function withLocalPaths(
  known: Known,
  items: readonly Item[],
  omitted: readonly Omitted[],
): Omitted[] {
  const mounts = mountsInEffect(known);
  const isReplaced = ({ name, users }: Omitted): boolean =>
    mounts.some(
      ({ service, target, units }) =>
        name === `${service}:${target}` &&
        users.length > 0 &&
        users.every((unit) => units.includes(unit)),
    );
  const map = new DataMap(known);
  const saved = items.filter(({ method }) => method !== "none" && method !== "dump");
  const paths = new Map<string, Omitted>();
  for (const { machine, source: name, units } of mounts) {
    if (saved.some((item) => map.contains(item, { name, machine }))) continue;
    const key = `${machine} ${name}`;
    const users = [...(paths.get(key)?.users ?? []), ...units];
    const machineName = nameOfMachine(known.view, machine);
    paths.set(key, { type: "path", name, machineName, users, reason: IN_PLACE });
  }
  return [...omitted.filter((one) => !isReplaced(one)), ...paths.values()];
}
