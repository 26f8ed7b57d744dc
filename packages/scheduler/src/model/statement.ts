import type { UnitJob } from "../types.js";

const NONE: readonly never[] = [];

/** All that a job may say, defaults included. */
export type Statement = Required<UnitJob>;

const UNSAID: Statement = {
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
 * What the job says, in a shape that all share. V8 gives an object that was put together from others, as in
 * `{ ...job, spread }`, a hidden class of its own, and then takes longer to read two of its properties
 * than to copy them all.
 */
export function statementOf(job: UnitJob): Statement {
  const copy: UnitJob = { ...UNSAID, ...job };
  // Not every caller has a compiler that refuses `priority: undefined`.
  const {
    requests = UNSAID.requests,
    priority = UNSAID.priority,
    affinity = UNSAID.affinity,
    spread = UNSAID.spread,
    failedOn = UNSAID.failedOn,
    finished = UNSAID.finished,
    ports = UNSAID.ports,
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

/** The same without any rule, so that the unit is in nobody's way. */
export function withoutRules({ name, desired, priority }: Statement): Statement {
  return { ...UNSAID, name, desired, priority };
}
