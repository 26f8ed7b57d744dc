import type { Tie } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "./cluster-view.js";

/**
 * A feature's rule about where units may run. It may depend only on the unit's file and on records
 * whose kind has `replans`.
 */
export interface PlacementConstraint {
  /** Returns the machine that the unit must wait for, or the reason why it can run nowhere now. */
  tie?(model: UnitModel, view: ClusterView): Tie | undefined;
  /** Returns the units that may be tied although their files declare no data. */
  tiedUnits?(view: ClusterView): Iterable<string>;
  /** Returns the capabilities that the unit's machine needs, besides those that its pins name. */
  capabilities?(model: UnitModel, view: ClusterView): readonly string[];
}
