import type { PoolEvent } from "@flotilla/client";
import type { WatchEvent } from "@flotilla/kv";
import { decodeRecord, type Records } from "../../state/records.js";

type Details = Pick<PoolEvent, "pool" | "reason" | "machineName" | "state">;

/** Describes a change of a pool's records. Returns undefined if it is not worth an event. */
export function poolEvent(folder: string, name: string, change: WatchEvent): Details | undefined {
  const { type, kv, prevKv } = change;
  const read = <K extends keyof Records>(kind: K): [Records[K]?, Records[K]?] =>
    [
      prevKv === null ? undefined : decodeRecord(kind, prevKv.value),
      type === "delete" ? undefined : decodeRecord(kind, kv.value),
    ] as [Records[K]?, Records[K]?];
  if (folder === "pool-machines") return machineChange(name, ...read("poolMachine"));
  const reason = folder === "pools" ? poolChange(...read("pool")) : problem(...read("poolStatus"));
  return reason === undefined ? undefined : { pool: name, reason };
}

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
