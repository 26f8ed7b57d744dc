// Constructors for the objects of the nftables table.
import { createHash } from "node:crypto";
import type { Chain, NamedSet } from "./table.js";

/** An object of a table, with its `KIND NAME`. */
export type Entry = readonly [id: string, object: Chain | NamedSet];

/** Returns the text that stands for a network in the names of objects. */
export function hashOf(network: string): string {
  return createHash("sha256").update(network).digest("hex").slice(0, 24);
}

export function addressMap(name: string, pairs: Iterable<readonly [string, string]>): Entry {
  return [`map ${name}`, { kind: "map", type: "ipv4_addr : ipv4_addr", elements: new Map(pairs) }];
}

export function set(name: string, type: string, keys: readonly string[]): Entry {
  return [`set ${name}`, { kind: "set", type, elements: new Map(keys.map((key) => [key, ""])) }];
}

/** Returns a set that rules fill with values of the expression `key`. */
export function dynamicSet(name: string, key: string, size: number): Entry {
  return [`set ${name}`, { kind: "set", type: key, elements: new Map(), dynamicSize: size }];
}

export function verdictMap(
  name: string,
  type: string,
  pairs: Iterable<readonly [string, string]>,
): Entry {
  return [`map ${name}`, { kind: "map", type: `${type} : verdict`, elements: new Map(pairs) }];
}

export function baseChain(name: string, hook: string, rules: readonly string[]): Entry {
  return [`chain ${name}`, { kind: "chain", hook, rules }];
}

export function chain(name: string, rules: readonly string[]): Entry {
  return [`chain ${name}`, { kind: "chain", rules }];
}
