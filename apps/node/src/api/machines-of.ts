import { NodeError } from "../errors.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { unknownUnit } from "../state/writes/registry.js";
import type { Call } from "./router.js";
import type { UnitReader } from "./unit-info.js";
import { unitName } from "./unit-routes.js";

/** The sources for looking up a unit's machines. */
export interface MachinesOfUnit {
  readonly view: ClusterView;
  readonly reader: UnitReader;
}

/**
 * Returns the IDs of the machines, at least one, that have the unit named in the path. Throws
 * `unknown-unit` or `not-found`.
 */
export function machinesOf({ parameters }: Call, { view, reader }: MachinesOfUnit): string[] {
  const { name } = unitName(parameters);
  if (!view.units.has(name)) throw unknownUnit(name);
  const machines = reader.machinesOf(name);
  if (machines.length > 0) return machines;
  throw new NodeError("not-found", `unit ${name} is not scheduled to a machine`, {
    hint: `start it, or see flotilla explain ${name}`,
  });
}
