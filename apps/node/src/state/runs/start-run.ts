// The writer of runs. Every launch of a unit takes its desired record from here, and so has a cause.

import type { Desired, Records } from "../records.js";
import { newRequest } from "../units/pods.js";
import type { ClusterView } from "../view/cluster-view.js";
import { timedRunOf } from "./launch.js";
import { runOf, startsAgain } from "./run.js";
import type { RunCause } from "./run-record.js";

/** A request to start a unit. */
export interface Start {
  /** The ID of the new run. A write that is repeated with the same one does not run a job twice. */
  readonly id: string;
  readonly cause: RunCause;
  /** It also repeats a run that has completed. */
  readonly again?: boolean;
  /** The same transaction gives the unit another file. */
  readonly hasNewFile?: boolean;
}

/** Returns the desired record of a unit that starts a new run. `known` is its present one. */
export function withNewRun(
  known: Records["desired"] | undefined,
  { id, cause }: Start,
): Records["desired"] {
  return withCause({ ...known, state: "launched", run: id }, cause);
}

/** Returns a desired record whose run has this cause. A new file starts a unit again within its run. */
export function withCause(record: Records["desired"], cause: RunCause): Records["desired"] {
  return { ...record, origin: { run: record.run ?? "", cause, at: Date.now() } };
}

/** Returns a desired record whose run no reboot, move or new file repeats. `timer` has launched it. */
export function asSingleRun(record: Records["desired"], timer?: string): Records["desired"] {
  const run = record.run ?? "";
  return { ...record, timed: timer === undefined ? { run } : { run, timer } };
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
  const isRestarted = start.hasNewFile && timedRunOf(view, unit) === undefined;
  return isRestarted ? withCause(requested, start.cause) : requested;
}

/** Like {@link withNewRun}, for a unit that may be a job which only commands start. */
export function withRunOf(
  view: ClusterView,
  unit: string,
  known: Records["desired"] | undefined,
  start: Start,
): Records["desired"] {
  const record = withNewRun(known, start);
  return start.cause === "command" && isJobOnDemand(view, unit) ? asSingleRun(record) : record;
}

/** Tells whether a unit would run at each boot once it is launched, although only commands should run it. */
export function isJobOnDemand(view: ClusterView, unit: string): boolean {
  return view.constraints.some((rule) => rule.isJobOnDemand?.(unit, view));
}
