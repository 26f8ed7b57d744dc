import { NodeError } from "../errors.js";
import type { ClusterView } from "./cluster-view.js";

/** The records that decide whether, where and with which file a unit runs. */
const UNIT_FOLDERS = ["units", "desired", "schedule", "rollouts", "finished", "failures"];
const MACHINE_FOLDERS = ["machines", "overrides"];

/** The key of a record of this unit that is damaged or from a newer version. Such a unit is left as it is. */
export function unreadableOfUnit(view: ClusterView, unit: string): string | undefined {
  return find(view, UNIT_FOLDERS, unit);
}

/** The same for a machine. No unit is taken from such a machine. */
export function unreadableOfMachine(view: ClusterView, machine: string): string | undefined {
  return find(view, MACHINE_FOLDERS, machine);
}

/** Throws if one of these records is unreadable, because overwriting it would lose data. */
export function refuseUnreadable(key: string | undefined): void {
  if (key === undefined) return;
  throw new NodeError("unit-differs", describeUnreadable(key), {
    hint: "use a machine that runs the newest version, or upgrade this one; flotilla destroy removes a damaged unit",
  });
}

export function describeUnreadable(key: string): string {
  return `cannot read the record ${key}: it is damaged or from a newer version of Flotilla`;
}

function find(view: ClusterView, folders: readonly string[], name: string): string | undefined {
  if (view.unreadable.size === 0) return undefined;
  return folders.map((folder) => `${folder}/${name}`).find((key) => view.unreadable.has(key));
}
