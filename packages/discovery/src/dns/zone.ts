import { isIP, isIPv6 } from "node:net";
import type { CachedRecord } from "../store/record-cache.js";

/** A record with the name derived from its key, as labels from left to right: `["a", "web"]`. */
export interface ZoneRecord {
  readonly labels: readonly string[];
  readonly record: CachedRecord;
}

interface Node {
  readonly children: Map<string, Node>;
  record?: ZoneRecord;
}

/** The most records in one answer. The rest are left out. */
const RECORDS_MAX = 1_000;

/**
 * The tree of records under a domain. A name matches its own record and all records below it, so
 * `web` returns every instance of that service. As in SkyDNS, `*` and `any` match one label.
 */
export class Zone {
  readonly #root: Node = { children: new Map() };
  readonly #byAddress = new Map<string, ZoneRecord[]>();
  #reverseNames: ReadonlySet<string> | undefined;

  /** `prefix` is the domain's key prefix, including the trailing slash. */
  constructor(prefix: string, records: Iterable<readonly [key: string, record: CachedRecord]>) {
    for (const [key, record] of records) {
      const path = key.slice(prefix.length).toLowerCase().split("/");
      let node = this.#root;
      for (const label of path) {
        node = node.children.getOrInsertComputed(label, () => ({ children: new Map() }));
      }
      node.record = { labels: path.reverse(), record };
      this.#index(node.record);
    }
  }

  /** Returns the records with this address, for reverse lookups. */
  at(address: string): readonly ZoneRecord[] {
    return this.#byAddress.get(canonical(address)) ?? [];
  }

  /** Returns true for the reverse name of a record's address, or an ancestor of one. */
  hasReverseName(name: string): boolean {
    if (!/(^|\.)arpa$/.test(name)) return false;
    this.#reverseNames ??= new Set([...this.#byAddress.keys()].flatMap(reverseNames));
    return this.#reverseNames.has(name);
  }

  /** Returns the records of a name, or undefined if the name does not exist. */
  lookup(labels: readonly string[]): readonly ZoneRecord[] | undefined {
    let nodes: readonly Node[] = [this.#root];
    for (const label of labels.toReversed()) {
      nodes = nodes.flatMap(({ children }) => matching(children, label));
    }
    if (nodes.length === 0) return undefined;
    const found: ZoneRecord[] = [];
    for (const node of nodes) collect(node, found);
    return found;
  }

  #index(found: ZoneRecord): void {
    const { host } = found.record;
    if (isIP(host) === 0) return;
    const address = canonical(host);
    const known = this.#byAddress.getOrInsert(address, []);
    if (known.length < RECORDS_MAX) known.push(found);
  }
}

/** Normalizes an IPv6 address with the URL parser, which also adds brackets. */
function canonical(address: string): string {
  return isIPv6(address) ? new URL(`http://[${address}]`).hostname : address;
}

/** The reverse name of an address in {@link canonical} form, and all its ancestors. */
function reverseNames(address: string): string[] {
  const labels = address.startsWith("[")
    ? [...nibbles(address.slice(1, -1)).reverse(), "ip6", "arpa"]
    : [...address.split(".").reverse(), "in-addr", "arpa"];
  return labels.map((_, i) => labels.slice(i).join("."));
}

function nibbles(address: string): string[] {
  const [head = "", tail = ""] = address
    .split("::")
    .map((part) => part.replace(/([^:]+):?/g, (_, group: string) => group.padStart(4, "0")));
  return [...(head + tail.padStart(32 - head.length, "0"))];
}

function matching(children: ReadonlyMap<string, Node>, label: string): Node[] {
  if (label === "*" || label === "any") return [...children.values()];
  const child = children.get(label);
  return child === undefined ? [] : [child];
}

function collect(node: Node, found: ZoneRecord[]): void {
  const open = [node];
  for (let top = open.pop(); top !== undefined && found.length < RECORDS_MAX; top = open.pop()) {
    if (top.record !== undefined) found.push(top.record);
    open.push(...[...top.children.values()].reverse());
  }
}
