import { PREFIX } from "../names.js";

/** A chain. Its rules are replaced together, so a long-lived one must not depend on containers. */
export interface Chain {
  readonly kind: "chain";
  /** The type, hook and priority of a base chain. */
  readonly hook?: string;
  readonly rules: readonly string[];
}

/** A named set or verdict map. The values of a set's elements are empty. */
export interface NamedSet {
  readonly kind: "set" | "map";
  readonly type: string;
  readonly elements: ReadonlyMap<string, string>;
  /** Rules add up to this many elements, which expire. `type` is then the expression of their key. */
  readonly dynamicSize?: number;
}

/** The contents of the nftables table, by `KIND NAME`, such as `chain input`. */
export type Table = ReadonlyMap<string, Chain | NamedSet>;

/** What the kernel has, by `KIND NAME`. An object whose contents are unknown is undefined. */
export type KnownTable = ReadonlyMap<string, Chain | NamedSet | undefined>;

const TABLE = `inet ${PREFIX}`;

/** One transaction for `nft -f`. */
export interface TableUpdate {
  /** Empty if nothing differs. */
  readonly commands: readonly string[];
  /** The objects that the commands add, change or delete. */
  readonly changed: readonly string[];
}

/**
 * Returns the commands that turn one table into another. They never delete the table or a base chain
 * that stays: its hook would be registered again, and a packet could pass between the old and the new.
 */
export function planUpdate(before: KnownTable, after: Table): TableUpdate {
  // Rules and verdicts refer to other objects, which must exist first and be deleted last.
  const phases: Record<"declare" | "clear" | "fill" | "remove", string[][]> = {
    declare: [],
    clear: [],
    fill: [],
    remove: [],
  };
  const changed: string[] = [];
  for (const [id, wanted] of after) {
    const [known, object] = [before.get(id), qualified(id)];
    const { clear, fill } =
      wanted.kind === "chain"
        ? changeRules(id, known as Chain | undefined, wanted)
        : changeElements(id, known as NamedSet | undefined, wanted);
    if (known === undefined) {
      phases.declare.push([`add ${object}${declaration(wanted)}`]);
      const isFilledByRules = wanted.kind !== "chain" && wanted.dynamicSize !== undefined;
      if (before.has(id) && !isFilledByRules) phases.clear.push([`flush ${object}`]);
    } else if (clear.length + fill.length === 0) continue;
    phases.clear.push(clear);
    phases.fill.push(fill);
    changed.push(id);
  }
  for (const id of before.keys()) {
    if (after.has(id)) continue;
    phases.clear.push([`flush ${qualified(id)}`]);
    phases.remove.push([`delete ${qualified(id)}`]);
    changed.push(id);
  }
  return { commands: Object.values(phases).flat(2), changed };
}

/** Returns the input of `nft -f` that creates the table if necessary and runs the commands. */
export function withTable(commands: readonly string[]): string {
  return [`add table ${TABLE}`, ...commands, ""].join("\n");
}

/** Splits the output of `nft list table` into the text of each object, by `KIND NAME`. */
export function parseListing(listing: string): Map<string, string> {
  const objects = listing.matchAll(/^\t((?:chain|set|map) [\w./-]+) \{\n(.*?)^\t\}$/gms);
  return new Map([...objects].map(([, id = "", text = ""]) => [id, text]));
}

interface Change {
  readonly clear: string[];
  readonly fill: string[];
}

function changeRules(id: string, known: Chain | undefined, { rules }: Chain): Change {
  const isSame =
    known?.rules.length === rules.length && rules.every((rule, i) => rule === known.rules[i]);
  if (isSame) return { clear: [], fill: [] };
  return {
    clear: known === undefined ? [] : [`flush ${qualified(id)}`],
    fill: rules.map((rule) => `add rule ${TABLE} ${nameOf(id)} ${rule}`),
  };
}

function changeElements(id: string, known: NamedSet | undefined, { elements }: NamedSet): Change {
  const stale: string[] = [];
  const fresh: string[] = [];
  for (const [key, value] of known?.elements ?? []) {
    if (elements.get(key) !== value) stale.push(key);
  }
  for (const [key, value] of elements) {
    if (known?.elements.get(key) !== value) fresh.push(value === "" ? key : `${key} : ${value}`);
  }
  const command = (verb: string, list: readonly string[]): string[] =>
    list.length === 0 ? [] : [`${verb} element ${TABLE} ${nameOf(id)} { ${list.join(", ")} }`];
  return { clear: command("delete", stale), fill: command("add", fresh) };
}

function declaration(object: Chain | NamedSet): string {
  if (object.kind === "chain") {
    return object.hook === undefined ? "" : ` { type ${object.hook}; policy accept; }`;
  }
  if (object.dynamicSize === undefined) return ` { type ${object.type}; }`;
  return ` { typeof ${object.type}; flags dynamic, timeout; size ${object.dynamicSize}; }`;
}

function qualified(id: string): string {
  return id.replace(" ", ` ${TABLE} `);
}

function nameOf(id: string): string {
  return id.slice(id.indexOf(" ") + 1);
}
