import type { UnitJob } from "../types.js";

const NONE: readonly never[] = [];

/** A job with all defaults filled in. */
export type NormalizedJob = Required<UnitJob>;

const DEFAULTS: NormalizedJob = {
  name: "",
  desired: "inactive",
  fleet: { machineMetadata: new Map(), machineOf: NONE, conflicts: NONE, global: false },
  requests: {},
  priority: 50,
  affinity: NONE,
  spread: NONE,
  failedOn: NONE,
  finished: false,
  tie: undefined,
  ports: NONE,
};

/**
 * Copies a job into an object with a fixed shape. V8 gives an object built by spreading, such as `{
 * ...job, spread }`, its own hidden class. Reading two properties of such objects then takes longer
 * than copying all of them.
 */
export function normalizeJob(job: UnitJob): NormalizedJob {
  const copy: UnitJob = { ...DEFAULTS, ...job };
  // Callers without exactOptionalPropertyTypes may pass `priority: undefined`.
  const {
    requests = DEFAULTS.requests,
    priority = DEFAULTS.priority,
    affinity = DEFAULTS.affinity,
    spread = DEFAULTS.spread,
    failedOn = DEFAULTS.failedOn,
    finished = DEFAULTS.finished,
    ports = DEFAULTS.ports,
  } = copy;
  const { name, desired, fleet, tie } = copy;
  return {
    name,
    desired,
    fleet,
    requests,
    priority,
    affinity,
    spread,
    failedOn,
    finished,
    tie,
    ports,
  };
}

/** Returns the job without constraints or requests, so that it blocks no other unit. */
export function withoutRules({ name, desired, priority }: NormalizedJob): NormalizedJob {
  return { ...DEFAULTS, name, desired, priority };
}
