import type { NetworkNames } from "./network-names.js";
import type { NameTable } from "./table.js";

/** A name table in which a network's name stands for that network of the previous table. */
export interface TableChanges extends Omit<NameTable, "networks"> {
  readonly networks: readonly (NetworkNames | string)[];
}

/** Returns a table without the names of the networks that are the same objects in `previous`. */
export function changesOf(previous: NameTable | undefined, table: NameTable): TableChanges {
  const known = new Set(previous?.networks);
  return { ...table, networks: table.networks.map((one) => (known.has(one) ? one.name : one)) };
}

/** Reverses {@link changesOf}. Throws if `previous` lacks a network that the changes leave out. */
export function withChanges(previous: NameTable | undefined, changes: TableChanges): NameTable {
  const known = new Map(previous?.networks.map((one) => [one.name, one]));
  const networks = changes.networks.map((one) => {
    const network = typeof one === "string" ? known.get(one) : one;
    if (network === undefined) throw new Error(`the names of the network ${one} are missing`);
    return network;
  });
  return { ...changes, networks };
}
