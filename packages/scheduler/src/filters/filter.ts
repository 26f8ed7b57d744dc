import type { Cluster } from "../cluster/cluster.js";
import type { MachineNode } from "../model/machine-node.js";
import type { UnitNode } from "../model/unit-node.js";
import type { Refusal } from "../types.js";

/** A placement constraint. `passes` is on the hot path, so messages are built separately. */
export interface Filter {
  /** The option that a refusal names. */
  readonly option: Refusal["option"];
  passes(unit: UnitNode, machine: MachineNode, cluster: Cluster): boolean;
  /** Returns the reason, worded to precede "on MACHINE". It is called only if `passes` is false. */
  explain(unit: UnitNode, machine: MachineNode, cluster: Cluster): string;
  /** Returns the reason without machine-specific details, if `explain` has any. */
  summarize?(unit: UnitNode): string;
}
