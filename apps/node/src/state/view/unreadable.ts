import { NodeError } from "../../errors.js";
import type { Records } from "../records.js";
import type { ClusterView, Versioned } from "./cluster-view.js";

/** The records that decide whether, where and with which file a unit runs. */
const UNIT_KINDS = ["unit", "desired", "schedule", "rollout", "finished", "failure"] as const;
const MACHINE_KINDS = ["machine", "override"] as const;

/** The key of a record of this unit that is damaged or from a newer version. Such a unit is left as it is. */
export function unreadableOfUnit(view: ClusterView, unit: string): string | undefined {
  return find(view, UNIT_KINDS, unit);
}

/** The same for a machine. No unit is taken from such a machine. */
export function unreadableOfMachine(view: ClusterView, machine: string): string | undefined {
  return find(view, MACHINE_KINDS, machine);
}

/** Throws if one of these records is unreadable, because overwriting it would lose data. */
export function refuseUnreadable(key: string | undefined): void {
  if (key === undefined) return;
  throw new NodeError("unit-differs", describeUnreadable(key), {
    hint: "use a machine that runs the newest version, or upgrade this one; flotilla destroy removes a damaged unit",
  });
}

/** Returns a record, or undefined if it is absent. Throws NodeError if it is unreadable. */
export function readOrRefuse<K extends keyof Records>(
  view: ClusterView,
  kind: K,
  name: string,
): Versioned<Records[K]> | undefined {
  const found = view.lookup(kind, name);
  if (found.type === "unreadable") refuseUnreadable(found.record.key);
  return found.type === "present" ? found.record : undefined;
}

export function describeUnreadable(key: string): string {
  return `cannot read the record ${key}: it is damaged or from a newer version of Flotilla`;
}

function find(
  view: ClusterView,
  kinds: readonly (keyof Records)[],
  name: string,
): string | undefined {
  if (view.canReadAll()) return undefined;
  for (const kind of kinds) {
    const found = view.lookup(kind, name);
    if (found.type === "unreadable") return found.record.key;
  }
  return undefined;
}
