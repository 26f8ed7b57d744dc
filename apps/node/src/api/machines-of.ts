import { NodeError } from "../errors.js";
import type { ClusterView } from "../state/cluster-view.js";
import { unknownUnit } from "../state/registry.js";
import type { Call } from "./router.js";
import type { UnitReader } from "./unit-info.js";
import { unitName } from "./unit-routes.js";

/** Where it is known which machines have a unit. */
export interface MachinesOfUnit {
  readonly view: ClusterView;
  readonly reader: UnitReader;
}

/** IDs of the machines that have the unit which a path names, one at least. Throws `unknown-unit`, `not-found`. */
export function machinesOf({ parameters }: Call, { view, reader }: MachinesOfUnit): string[] {
  const { name } = unitName(parameters);
  if (!view.units.has(name)) throw unknownUnit(name);
  const machines = reader.machinesOf(name);
  if (machines.length > 0) return machines;
  throw new NodeError("not-found", `unit ${name} is not scheduled to a machine`, {
    hint: `start it, or see flotilla explain ${name}`,
  });
}
