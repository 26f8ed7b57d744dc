import { NEEDS, namedBy } from "@flotilla/units";
import type { RegistryKeys } from "../keys.js";
import type { ClusterPlanner } from "../placement/cluster-planner.js";
import { modelOf } from "../placement/ties.js";
import type { Records } from "../records.js";
import { servedBy } from "../runs/launch.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView, SavedRecord, Versioned } from "./cluster-view.js";

/** The arguments of {@link recordsToSave}. */
export interface SavedRecordsSource {
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
  readonly models: UnitModels;
  readonly planner: Pick<ClusterPlanner, "globalUnits">;
  readonly machineId: string;
  /** The whole store is on this machine's disk anyway. */
  readonly hasStore: boolean;
}

const BY_UNIT: ReadonlySet<keyof Records> = new Set([
  "unit",
  "desired",
  "schedule",
  "rollout",
  "finished",
  "failure",
  "timer",
  "departure",
]);

/**
 * Returns the records from which a machine can start its units without the store. The files of other
 * machines' units may contain credentials, so they are left out. A manager keeps those with `Ingress=`.
 */
export function recordsToSave(source: SavedRecordsSource): SavedRecord[] {
  const { view, keys, models, planner, machineId, hasStore } = source;
  const units = new Set([...view.scheduledOn(machineId), ...planner.globalUnits(machineId)]);
  const own = [...units].flatMap((name) => modelOf(name, view, models) ?? []);
  // Their desired state tells that they are the cluster's units, and not missing.
  const needed = new Set(own.flatMap((model) => namedBy(model, NEEDS)));
  for (const template of own.flatMap((model) => servedBy(model) ?? [])) units.add(template);
  for (const [name, { value }] of hasStore ? view.units : []) {
    if (value.content.includes("Ingress=")) units.add(name);
  }
  const saved: SavedRecord[] = [];
  const add = (key: string, record: Versioned<unknown>): void =>
    void saved.push({ key, ...record });
  for (const kind of Object.keys(view.records) as (keyof Records)[]) {
    for (const [name, record] of view.records[kind]) {
      const isKept = !BY_UNIT.has(kind) || units.has(name);
      if (isKept || (kind === "desired" && needed.has(name))) add(keys.of(kind, name), record);
    }
  }
  // Otherwise they would count as absent after a reboot, and a held route would open.
  for (const { kind, name, text, createRevision, modRevision } of view.unreadableRecords()) {
    const isKept = !BY_UNIT.has(kind) || units.has(name) || (hasStore && kind === "unit");
    if (isKept) add(keys.of(kind, name), { value: jsonOrText(text), createRevision, modRevision });
  }
  for (const name of units) {
    for (const [machine, state] of view.states.get(name) ?? []) {
      if (machine !== machineId) add(keys.state(name, machine), state);
    }
  }
  return saved;
}

/** Returns a value whose JSON is as unreadable as `text`. */
function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
