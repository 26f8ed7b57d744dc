import type { Job, UnitJob } from "../types.js";
import { templateOf } from "./templates.js";

const NONE: readonly never[] = [];

/** A job with all defaults filled in. */
export type NormalizedJob = Required<Omit<UnitJob, "requestedAt">>;

const DEFAULTS: NormalizedJob = {
  name: "",
  desired: "launched",
  fleet: { machineMetadata: new Map(), machineOf: NONE, conflicts: NONE, global: false },
  requests: {},
  priority: 50,
  affinity: NONE,
  spread: NONE,
  group: undefined,
  machine: undefined,
  failedOn: NONE,
  finished: false,
  exited: false,
  tie: undefined,
  ports: NONE,
};

/**
 * Copies a job into an object with a fixed shape. V8 gives an object built by spreading, such as `{
 * ...job, spread }`, its own hidden class. Reading two properties of such objects then takes longer
 * than copying all of them.
 */
export function normalizeJob(job: Job): NormalizedJob {
  const copy: Job = { ...DEFAULTS, ...job };
  // Callers without exactOptionalPropertyTypes may pass `priority: undefined`.
  const {
    desired = DEFAULTS.desired,
    requests = DEFAULTS.requests,
    priority = DEFAULTS.priority,
    affinity = DEFAULTS.affinity,
    spread = DEFAULTS.spread,
    failedOn = DEFAULTS.failedOn,
    finished = DEFAULTS.finished,
    exited = DEFAULTS.exited,
    ports = DEFAULTS.ports,
  } = copy;
  const { name, fleet, group, machine, tie } = copy;
  return {
    name,
    desired,
    fleet: completeRules(fleet),
    requests,
    priority,
    affinity,
    spread,
    group,
    // A caller's record may have this field for its own use, such as null for "not placed yet".
    machine: typeof machine === "string" ? machine : undefined,
    failedOn,
    finished,
    exited,
    tie,
    ports,
  };
}

/** Returns the group that a job is spread with, or undefined if it is alone. */
export function groupOf({ name, group }: Pick<Job, "name" | "group">): string | undefined {
  return group ?? templateOf(name);
}

function completeRules(fleet: Job["fleet"] = DEFAULTS.fleet): UnitJob["fleet"] {
  // Large clusters give complete rules, which need no copy.
  if (fleet.machineMetadata && fleet.machineOf && fleet.conflicts && fleet.global !== undefined) {
    return fleet as UnitJob["fleet"];
  }
  const {
    machineMetadata = DEFAULTS.fleet.machineMetadata,
    machineOf = NONE,
    conflicts = NONE,
    global = false,
  } = fleet;
  return { ...fleet, machineMetadata, machineOf, conflicts, global };
}

/** Returns the job without constraints or requests, so that it blocks no other unit. */
export function withoutRules({ name, desired, priority }: NormalizedJob): NormalizedJob {
  return { ...DEFAULTS, name, desired, priority };
}
