import { randomUUID } from "node:crypto";
import type { TimerSection } from "@flotilla/units";
import type { RegistryKeys } from "../../state/keys.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { jobOf } from "../../state/placement/cluster-state.js";
import { recordDeparture } from "../../state/placement/departures.js";
import { isOfLastElapse } from "../../state/placement/timer-rules.js";
import { encodeRecord, type Records, type TimerRecord } from "../../state/records.js";
import { startsWithPod } from "../../state/runs/launch.js";
import { runOf } from "../../state/runs/run.js";
import { recordedRunOf } from "../../state/runs/run-record.js";
import { withNewRun } from "../../state/runs/start-run.js";
import { encodeRun } from "../../state/runs/stored-run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { GuardedWrite } from "../../state/writes/guarded-writes.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import { endOf } from "./timer-past.js";

/** The parts of the daemon from which the writes are planned. */
export interface JobContext {
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

/** A timer that is active. */
export interface ActiveTimer {
  readonly name: string;
  readonly section: TimerSection;
  readonly record: TimerRecord;
}

/** A timer's next record, and what the same transaction writes for its job. */
export interface TimerWrite {
  readonly record: TimerRecord;
  readonly job?: GuardedWrite | undefined;
}

/** Plans an elapse. As in systemd, it begins no run while the previous one is in progress. */
export function elapse(timer: ActiveTimer, now: number, context: JobContext): TimerWrite {
  const { view } = context;
  const { unit } = timer.section;
  const record = { ...timer.record, elapsedAt: now };
  const machine = view.schedule.get(unit)?.value.machine;
  const isRunning = machine !== undefined && runOf(view, unit, machine).type === "running";
  if (isRunning || !view.units.has(unit)) return { record };
  const run = randomUUID();
  const single = mayBeTimed(unit, context) ? { once: true, timer: timer.name } : {};
  const desired = withNewRun(view.desired.get(unit)?.value, { id: run, cause: "timer" }, single);
  const launch = putDesired(unit, desired, context);
  const move = machine === undefined ? undefined : leave(timer, machine, now, context);
  return {
    record: { ...record, job: { run } },
    job: {
      compare: [...launch.compare, ...(move?.compare ?? [])],
      success: [...launch.success, ...(move?.success ?? [])],
    },
  };
}

/**
 * Plans the write for a run that a command has launched, or that is not marked as single. From then on
 * it is closed like any other. Returns undefined if the timer knows the current run.
 */
export function adoptRun(
  { name, section: { unit }, record }: ActiveTimer,
  now: number,
  context: JobContext,
): TimerWrite | undefined {
  const { view } = context;
  const desired = view.desired.get(unit)?.value;
  const run = recordedRunOf(view, unit);
  if (desired?.state !== "launched" || run === undefined) return undefined;
  if (record.job?.run === run.id || !view.units.has(unit)) return undefined;
  const isElapse = isOfLastElapse(unit, name, view);
  if (isElapse && !view.schedule.has(unit) && !view.states.has(unit)) return undefined;
  const needsMark = !run.once && mayBeTimed(unit, context);
  return {
    record: { ...record, job: { run: run.id, ...(!isElapse && { startedAt: now }) } },
    job: needsMark
      ? putDesired(unit, encodeRun(desired, { ...run, once: true }), context)
      : undefined,
  };
}

/** Plans the write of a run's end, if the timer counts from it. The state goes with its machine. */
export function recordEnd(
  { section, record }: ActiveTimer,
  { view }: JobContext,
): TimerWrite | undefined {
  const { job } = record;
  if (!section.triggers.some(({ base }) => base === "unit-inactive")) return undefined;
  if (job === undefined || job.endedAt !== undefined) return undefined;
  const isCurrent = job.run === (view.desired.get(section.unit)?.value.run ?? "");
  const endedAt = isCurrent ? endOf(section.unit, undefined, view) : undefined;
  return endedAt === undefined ? undefined : { record: { ...record, job: { ...job, endedAt } } };
}

/** The ends of Compose containers are always recorded, and any write to a pod is a request to start it. */
function mayBeTimed(unit: string, { view, models }: JobContext): boolean {
  const file = view.units.get(unit)?.value;
  const { isComposeService, isOneOff, model } = (file && models.get(unit, file)) ?? {};
  return !isComposeService && !isOneOff && !model?.pod && !(model && startsWithPod(model));
}

function putDesired(
  unit: string,
  record: Records["desired"],
  { keys, view }: JobContext,
): GuardedWrite {
  const known = view.desired.get(unit);
  return {
    compare: [
      unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? 0),
      unchanged(keys.desired(unit), known?.modRevision ?? 0),
    ],
    success: [putOp(keys.desired(unit), encodeRecord("desired", record))],
  };
}

/**
 * Takes a job off a machine that would not get the new run. This cannot be left to the next plan,
 * because the machine would start the run meanwhile.
 */
function leave(
  { name, section: { unit } }: ActiveTimer,
  machine: string,
  now: number,
  context: JobContext,
): GuardedWrite | undefined {
  const { keys, view, models, planner } = context;
  const job = jobOf(unit, view, models, name);
  if (job === undefined) return undefined;
  const verdicts = planner.explainAsNew({
    ...job,
    desired: "launched",
    finished: false,
    failedOn: [],
  });
  const refusals = verdicts.find((one) => one.machine === machine)?.refusals;
  if (refusals?.length === 0) return undefined;
  // A cordon only keeps a job away if another machine takes it.
  const isCordoned =
    view.machines.get(machine)?.value.schedulable &&
    refusals?.every(({ option }) => option === "Availability");
  if (isCordoned && verdicts.every((one) => one.refusals.length > 0)) return undefined;
  const reason = refusals?.[0]?.reason ?? "";
  return {
    compare: [unchanged(keys.schedule(unit), view.schedule.get(unit)?.modRevision ?? 0)],
    success: [
      deleteOp(keys.schedule(unit)),
      ...recordDeparture(context, { unit, machine, reason }, now),
    ],
  };
}
