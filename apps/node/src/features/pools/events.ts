import type { PoolEvent } from "@flotilla/client";
import type { EventSources } from "../../api/events/cluster-event.js";
import type { Records } from "../../state/records.js";

type Details = Pick<PoolEvent, "pool" | "reason" | "machineName" | "state">;

/** Reports changes of pools, of their problems and of their machines. */
export const poolEvents: EventSources = {
  pool: ({ name, before, after }) => ({
    type: "pool",
    pool: name,
    reason: poolChange(before, after),
  }),
  poolStatus({ name, before, after }) {
    const reason = problem(before, after);
    return reason === undefined ? undefined : { type: "pool", pool: name, reason };
  },
  poolMachine({ name, before, after }) {
    const details = machineChange(name, before, after);
    return details && { type: "pool", ...details };
  },
};

function poolChange(before?: Records["pool"], after?: Records["pool"]): string {
  if (after === undefined) return "removed";
  if (after.removing) return "being removed";
  const verb = after.generation === before?.generation ? "scaled to" : "replaced, with";
  return `${before ? verb : "created with"} ${after.min} to ${after.max} machines`;
}

function problem(
  before?: Records["poolStatus"],
  after?: Records["poolStatus"],
): string | undefined {
  for (const kind of ["createProblem", "callProblem"] as const) {
    const current = after?.[kind];
    if (current === undefined || current.at === before?.[kind]?.at) continue;
    return `${current.message}; retrying in ${Math.round((current.retryAt - current.at) / 1_000)} s`;
  }
  return before?.callProblem && after && !after.callProblem
    ? "the provider answers again"
    : undefined;
}

function machineChange(
  machineName: string,
  before?: Records["poolMachine"],
  after?: Records["poolMachine"],
): Details | undefined {
  if (after !== undefined) {
    const { pool, state, reason } = after;
    return state === before?.state ? undefined : { pool, machineName, state, reason };
  }
  if (before === undefined) return undefined;
  const unused = before.server === undefined ? "it has no server" : "it has left the pool";
  const reason = before.state === "deleting" ? "its server was deleted" : unused;
  return { pool: before.pool, machineName, state: "gone", reason };
}
