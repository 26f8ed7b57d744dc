// Every launch of a unit takes its desired record from here, and so has a cause.

import type { Desired, Records } from "../records.js";
import { newRequest } from "../units/pods.js";
import type { ClusterView } from "../view/cluster-view.js";
import { runOf, startsAgain } from "./run.js";
import { type Run, type RunCause, recordedRunOf } from "./run-record.js";
import { encodeRun } from "./stored-run.js";

/** A request to start a unit. */
export interface Start {
  /** The ID of the new run. A write that is repeated with the same one does not run a job twice. */
  readonly id: string;
  readonly cause: RunCause;
  /** It also repeats a run that has completed. */
  readonly again?: boolean;
  /** The same transaction gives the unit another file. */
  readonly hasNewFile?: boolean;
  /** The hash of the unit's file. The causes `resume` and `direct` need it. */
  readonly hash?: string;
}

/** Returns a run that has yet to start. */
export function newRun({ id, cause }: Start): Run {
  return { id, cause, once: false, requestedAt: Date.now() };
}

/** Returns the desired record of a unit that starts a new run. `known` is its present one. */
export function withNewRun(
  known: Records["desired"] | undefined,
  start: Start,
  fields: Pick<Partial<Run>, "once" | "timer"> = {},
): Records["desired"] {
  return encodeRun({ ...known, state: "launched" }, { ...newRun(start), ...fields }, start.hash);
}

/** Returns the desired record of a unit whose run a new file or a restart repeats. It has other inputs then. */
export function withRepeatedRun(
  known: Records["desired"],
  run: Run,
  cause: RunCause,
): Records["desired"] {
  const { inputs: _inputs, ...rest } = run;
  return encodeRun(known, { ...rest, cause, requestedAt: Date.now() });
}

/**
 * Returns a unit's desired record after a request for a state. Launching a unit that is not launched, or
 * is down, starts a new run. Repeating the request does not.
 */
export function requestedRecord(
  view: ClusterView,
  unit: string,
  state: Desired,
  start: Start,
): Records["desired"] {
  const known = view.desired.get(unit)?.value;
  const requested = { ...known, state, ...newRequest(unit, start.id) };
  if (state !== "launched") return requested;

  const isNewRun = known?.state !== "launched" || startsAgain(runOf(view, unit), start.again);
  if (isNewRun) return withRunOf(view, unit, requested, start);

  const run = recordedRunOf(view, unit);
  if (run === undefined || run.once || !start.hasNewFile) return requested;
  return withRepeatedRun(requested, run, start.cause);
}

/** Like {@link withNewRun}, for a unit that may be a job which only commands start. */
export function withRunOf(
  view: ClusterView,
  unit: string,
  known: Records["desired"] | undefined,
  start: Start,
): Records["desired"] {
  return withNewRun(known, start, { once: start.cause === "command" && isJobOnDemand(view, unit) });
}

/** Tells whether a unit would run with each new file once it is launched, although only commands should run it. */
export function isJobOnDemand(view: ClusterView, unit: string): boolean {
  return view.constraints.some((rule) => rule.isJobOnDemand?.(unit, view));
}
