import type { Cluster } from "../cluster/cluster.js";
import type { MachineNode } from "../model/machine-node.js";
import type { UnitNode } from "../model/unit-node.js";
import type { Refusal } from "../types.js";
import { availability } from "./availability.js";
import { conflicts } from "./conflicts.js";
import { failures } from "./failures.js";
import type { Filter } from "./filter.js";
import { machineId } from "./machine-id.js";
import { machineMetadata } from "./machine-metadata.js";
import { machineOf } from "./machine-of.js";
import { ports } from "./ports.js";
import { replaces } from "./replaces.js";
import { reserved } from "./reserved.js";
import { RESOURCE_FILTERS } from "./resources.js";

/** Availability comes first, then fleet's checks in fleet's order, then those that fleet lacks. */
const FILTERS: readonly Filter[] = [
  availability,
  machineId,
  machineMetadata,
  reserved,
  machineOf,
  conflicts,
  replaces,
  failures,
  ...RESOURCE_FILTERS,
  ports,
];

/** The filters for a global unit. No other option may be combined with Global=. */
const GLOBAL_FILTERS: readonly Filter[] = [
  availability,
  machineMetadata,
  reserved,
  conflicts,
  ...RESOURCE_FILTERS,
];

function filtersOf(unit: UnitNode): readonly Filter[] {
  return unit.global ? GLOBAL_FILTERS : FILTERS;
}

/** A refusal with a summary that can be grouped across machines. */
export interface DetailedRefusal extends Refusal {
  /** The reason without machine-specific details. */
  readonly summary: string;
}

/** Returns the first filter's refusal, or undefined if all filters pass. */
export function firstRefusal(
  unit: UnitNode,
  machine: MachineNode,
  cluster: Cluster,
): DetailedRefusal | undefined {
  const filter = filtersOf(unit).find((each) => !each.passes(unit, machine, cluster));
  return filter === undefined ? undefined : detailedRefusal(filter, unit, machine, cluster);
}

/** Returns the refusals of all filters, in filter order. */
export function allRefusals(
  unit: UnitNode,
  machine: MachineNode,
  cluster: Cluster,
): DetailedRefusal[] {
  return filtersOf(unit)
    .filter((each) => !each.passes(unit, machine, cluster))
    .map((filter) => detailedRefusal(filter, unit, machine, cluster));
}

/** Checks the static constraints, which cannot change during planning. */
export function fitsStatically(unit: UnitNode, machine: MachineNode, cluster: Cluster): boolean {
  return (
    availability.passes(unit, machine, cluster) &&
    machineId.passes(unit, machine, cluster) &&
    failures.passes(unit, machine, cluster) &&
    reserved.passes(unit, machine, cluster) &&
    (unit.shape.metadata.length === 0 || machineMetadata.passes(unit, machine, cluster))
  );
}

/** Checks every constraint except resources. */
export function passesRules(unit: UnitNode, machine: MachineNode, cluster: Cluster): boolean {
  return (
    fitsStatically(unit, machine, cluster) &&
    cluster.hasPeers(unit, machine) &&
    !cluster.hasConflict(unit, machine) &&
    replaces.passes(unit, machine, cluster) &&
    ports.passes(unit, machine, cluster)
  );
}

/** Equals `firstRefusal() === undefined` for a unit that is not global, but builds no message. */
export function passesAll(unit: UnitNode, machine: MachineNode, cluster: Cluster): boolean {
  return passesRules(unit, machine, cluster) && cluster.hasRoom(unit, machine);
}

function detailedRefusal(
  filter: Filter,
  unit: UnitNode,
  machine: MachineNode,
  cluster: Cluster,
): DetailedRefusal {
  const reason = filter.explain(unit, machine, cluster);
  const summary = filter.summarize?.(unit) ?? reason;
  return { machine: machine.id, option: filter.option, reason, summary };
}
