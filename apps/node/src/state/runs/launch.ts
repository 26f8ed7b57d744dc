import type { UnitModel } from "@flotilla/units";
import type { Run } from "../kinds/runs.js";
import type { ParsedUnit } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { decodeOnce } from "./stored-run.js";

export { ONE_OFF_LABEL } from "@flotilla/internal/compose";

/**
 * Returns the ID of a unit's current launch, made of its file's hash and its run, or undefined if
 * it should not be launched. A recorded start, completion or failure applies to one launch only.
 * Pass `hash` if a machine has a different file.
 */
export function launchOf(
  view: ClusterView,
  unit: string,
  hash: string | undefined = view.units.get(unit)?.value.hash,
): string | undefined {
  const { state, run } = view.desired.get(unit)?.value ?? {};
  if (hash === undefined || state !== "launched") return undefined;
  return run === undefined ? hash : `${hash}/${run}`;
}

/** Returns the hash of a launch's unit file. */
export function hashOfLaunch(launch: string): string {
  return launch.split("/", 1)[0] ?? "";
}

/** Whether two launches follow from one request to start, even if the unit's file changed since. */
export function isSameRun(a: string, b: string): boolean {
  const run = a.slice(hashOfLaunch(a).length);
  return a === b || (run !== "" && run === b.slice(hashOfLaunch(b).length));
}

/** Tells whether a unit is a job. With RemainAfterExit=, a oneshot unit is a service, and starts at each boot. */
export function isJob({ service }: UnitModel): boolean {
  return service?.type === "oneshot" && !service.remainAfterExit;
}

/** Whether a unit is a batch job: one that is placed by itself, and gives up its machine once it has completed. */
export function isBatch(model: UnitModel): boolean {
  return isJob(model) && !model.fleet.global && model.fleet.machineOf.length === 0;
}

/** Tells whether the start and end of every run of a unit are recorded. */
export function hasRecordedRuns({ isComposeService, isOneOff, model }: ParsedUnit): boolean {
  return isComposeService === true || isOneOff === true || (model !== undefined && isBatch(model));
}

/** Whether a timer elapses once for the whole cluster. With Global=, each machine has its own. */
export function isClusterTimer({ timer, fleet }: UnitModel): boolean {
  return timer !== undefined && !fleet.global;
}

/**
 * Returns the mark of a unit's current run, if that is one run of a timer's job, or of a folder's job that a
 * command has started. Its end is then recorded, whatever the outcome, and no reboot, move or new file repeats it.
 */
export function timedRunOf(view: ClusterView, unit: string): Pick<Run, "timer"> | undefined {
  return decodeOnce(view.desired.get(unit)?.value);
}

/** Tells whether a unit is a container that each start of its pod starts, so that no run of it is a single one. */
export function startsWithPod({ container }: UnitModel): boolean {
  return container?.pod?.startsWithPod === true;
}

/**
 * Returns the unit that a socket, path or automount activates. Both must be on the same machine.
 */
export function triggeredBy({ name, socket, path, automount }: UnitModel): string | undefined {
  if (automount) return name.name.replace(/automount$/, "mount");
  return socket?.accept ? undefined : (socket?.service ?? path?.unit);
}

/** Returns the template that an Accept=yes socket instantiates for each connection. */
export function servedBy({ socket }: UnitModel): string | undefined {
  return socket?.accept ? socket.service : undefined;
}
