import { isOneOf } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { parseUnitName, podNameOf } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { claimFence, claimsByName } from "../../../state/claims.js";
import { instancesOf } from "../../../state/instances.js";
import { isBatch } from "../../../state/launch.js";
import { newRollout } from "../../../state/new-rollout.js";
import { checkPodChange, newRequest } from "../../../state/pods.js";
import { encodeRecord, type RolloutRecord } from "../../../state/records.js";
import { deleteOp, destroyOps, putOp, unchanged, unitHash } from "../../../state/registry.js";
import { newRollback } from "../../../state/rollback.js";
import { runOf, startsAgain } from "../../../state/run.js";
import { parseUnit } from "../../../state/unit-models.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/unreadable.js";
import { dropWrites } from "../../data/index.js";
import { containerFile } from "../../pods/index.js";
import { versionOf } from "../../projects/index.js";
import { isRestarting, newRestart } from "../../restarts/index.js";
import { homeFromContainers, homeToContainers } from "../../volumes/index.js";
import type { WriteStep } from "../plan/program.js";
import { inTime } from "./await-containers.js";
import { STABLE_MS } from "./readiness.js";
import type { Outcome, StepRun } from "./step-run.js";

type StepOf<Type> = Extract<WriteStep, { type: Type }>;

/** Builds a step's writes from the view. Throws NodeError if the cluster's state forbids them. */
export function writeStep(step: WriteStep, run: StepRun): Outcome {
  switch (step.type) {
    case "put":
      return { type: "next", writes: step.units.map((unit) => putOps(unit, step, run)) };
    case "destroy":
      return destroy(step, run);
    case "end-rollouts":
      return endRollouts(step, run);
    case "drop-checkpoints":
      return dropCheckpoints(step, run);
    case "rollout":
      return beginRollout(step, run);
    case "restart":
      return beginRestart(step, run);
  }
}

/** Tells whether a rollout changes units without a further command. */
export function isMoving(rollout: RolloutRecord | undefined): boolean {
  return rollout?.phase === "running" || rollout?.phase === "reverting";
}

/** Waits for the rollout of a cancelled deployment or of another client, which may be migrating data. */
export function awaitEarlierUpdate(run: StepRun): Outcome {
  const { service } = run.task;
  return inTime(run, `an earlier update of ${service}`, {
    hint: `if it hangs, run flotilla compose -p ${run.project} kill ${service}, and then this command again`,
  });
}

/** Returns the writes that give a unit a file and a desired state. */
export function putOps(
  unit: string,
  step: Omit<StepOf<"put">, "type" | "units">,
  { keys, view, files, id }: Pick<StepRun, "keys" | "view" | "files" | "id">,
): RequestOp[] {
  const { desired: state, file, again, completedAt, hasRun, updateStop } = step;
  refuseUnreadable(unreadableOfUnit(view, unit));
  const known = view.units.get(unit)?.value;
  const content = file === undefined ? known?.content : files[file];
  // A one-off with `--rm` is destroyed when it exits, and an autoscaler removes replicas.
  if (content === undefined) return [];
  const ops: RequestOp[] = [];
  if (content !== known?.content) {
    checkPodChange(unit, content, view);
    const record = { ...known, content, hash: unitHash(content) };
    ops.push(putOp(keys.unit(unit), encodeRecord("unit", record)));
  }
  if (known === undefined) ops.push(...placeOps(unit, content, step, { keys, view }));
  const wanted = view.desired.get(unit)?.value;
  if (completedAt !== undefined) {
    const launch = `${unitHash(content)}/${id}`;
    const { model } = parseUnit(unit, content);
    const isJob = model !== undefined && isBatch(model);
    const machine = view.schedule.get(unit)?.value.machine ?? "";
    const inputs = step.completedFor && { inputs: { files: step.completedFor } };
    const finished = encodeRecord("finished", { launch, machine, at: completedAt, ...inputs });
    const record = { ...wanted, state, run: id, ...(!isJob && { exited: launch }) };
    ops.push(putOp(keys.desired(unit), encodeRecord("desired", record)));
    return isJob ? [...ops, putOp(keys.finished(unit), finished)] : ops;
  }
  const isNewRun =
    state === "launched" &&
    (again || wanted?.state !== "launched" || startsAgain(runOf(view, unit)));
  // The run is named after the step, so repeating the step does not run a job twice.
  const record = {
    ...wanted,
    state,
    ...newRequest(unit, id),
    ...(isNewRun && { run: id }),
    ...(isNewRun && hasRun && { lastRun: { launch: `${unitHash(content)}/${id}` } }),
    ...(updateStop && { updateStop: { ...updateStop, run: wanted?.run ?? "" } }),
  };
  ops.push(putOp(keys.desired(unit), encodeRecord("desired", record)));
  const kept = keptOps(unit, content, step.keeps ?? [], { keys, view });
  return [...ops, ...kept, ...containerRunOps(unit, content, step, { keys, view, id })];
}

/** A service keeps its machine when it joins or leaves a pod. */
function placeOps(
  unit: string,
  content: string,
  { machines }: Pick<StepOf<"put">, "machines">,
  source: Pick<StepRun, "keys" | "view">,
): RequestOp[] {
  const machine = machines?.[unit];
  const ops = podNameOf(unit) ? homeFromContainers(parseUnit(unit, content).model, source) : [];
  if (machine === undefined || !source.view.machines.has(machine)) return ops;
  const record = encodeRecord("schedule", { machine, reason: "its service ran there before" });
  return [...ops, putOp(source.keys.schedule(unit), record)];
}

/** A container whose record is written together with its pod's has followed that request. */
function keptOps(
  pod: string,
  content: string,
  keeps: readonly string[],
  { keys, view }: Pick<StepRun, "keys" | "view">,
): RequestOp[] {
  const model = keeps.length === 0 ? undefined : parseUnit(pod, content).model;
  return (model?.pod?.containers ?? []).flatMap(({ model: { name } }) => {
    if (!keeps.includes(name.name)) return [];
    const own = view.desired.get(name.name)?.value;
    const state = own?.state === "launched" ? "launched" : "loaded";
    return putOp(keys.desired(name.name), encodeRecord("desired", { ...own, state }));
  });
}

/** Records the runs of a pod's containers as begun or as ended. */
function containerRunOps(
  pod: string,
  content: string,
  { begun = [], exited = [] }: Pick<StepOf<"put">, "begun" | "exited">,
  { keys, view, id }: Pick<StepRun, "keys" | "view" | "id">,
): RequestOp[] {
  const names = [...begun, ...exited];
  const model = names.length === 0 ? undefined : parseUnit(pod, content).model;
  if (model?.pod === undefined) return [];
  return model.pod.containers.flatMap((container) => {
    const { name } = container.model.name;
    if (!names.includes(name)) return [];
    const file = containerFile(container, model, { content, hash: unitHash(content) });
    const end = exited.includes(name) && { exit: { code: 0, failed: false } };
    const lastRun = { launch: `${file.hash}/${id}`, ...end };
    const run = { state: "launched", run: id, lastRun } as const;
    return [
      putOp(keys.unit(name), encodeRecord("unit", file)),
      putOp(
        keys.desired(name),
        encodeRecord("desired", { ...view.desired.get(name)?.value, ...run }),
      ),
    ];
  });
}

function destroy({ units, keepsHomes }: StepOf<"destroy">, run: StepRun): Outcome {
  const { keys, view } = run;
  // Templates and timers go first, or they could bring an instance back.
  const sources = units.filter((name) => /@\.|\.timer$/.test(name));
  const instances = units.flatMap((name) => (name.includes("@.") ? instancesOf(name, view) : []));
  const all = new Set([...sources, ...units, ...instances]);
  const writes = [...all].map((name) => [
    ...(keepsHomes ? [] : homeToContainers(name, run)),
    ...destroyOps(keys, name),
  ]);
  return { type: "next", writes };
}

/** Retention leaves a checkpoint that is being read to the next deployment. `down -v` waits for it. */
function dropCheckpoints({ ids }: StepOf<"drop-checkpoints">, run: StepRun): Outcome {
  const { view, origin } = run;
  const claims = claimsByName(view, "checkpoint");
  const [reader] = ids.flatMap((id) => claims.get(id) ?? []);
  if (reader && view.records.deployment.get(origin.deployment)?.value.action === "down") {
    return inTime(run, `${reader.what}, which reads a checkpoint`, { hint: reader.hint });
  }
  const unused = ids.filter((id) => !claims.has(id));
  const fence = claimFence(run);
  return {
    type: "next",
    compare: [fence.compare],
    writes: [[...dropWrites(unused, run), fence.write]],
  };
}

function endRollouts({ units }: StepOf<"end-rollouts">, { keys, view }: StepRun): Outcome {
  const open = units.filter(
    (unit) => !isOneOf(view.rollouts.get(unit)?.value.phase ?? "done", ["done", "reverted"]),
  );
  return { type: "next", writes: open.map((unit) => [deleteOp(keys.rollout(unit))]) };
}

function beginRollout({ unit, strategy, undo }: StepOf<"rollout">, run: StepRun): Outcome {
  const { keys, view, files } = run;
  const content = files[unit] ?? "";
  const last = view.rollouts.get(unit);
  refuseUnreadable(unreadableOfUnit(view, unit));
  const back = undo && last ? undoing(unit, last.value, content, run) : undefined;
  if (back === undefined && isMoving(last?.value)) return awaitEarlierUpdate(run);
  checkPodChange(unit, content, view);
  const record = back ?? newRollout(parseUnitName(unit), content, strategy, view);
  return {
    type: "next",
    compare: [unchanged(keys.rollout(unit), last?.modRevision ?? 0)],
    writes: [[putOp(keys.rollout(unit), encodeRecord("rollout", record))]],
  };
}

/** The usual reason for a rollback: an update hangs, and the user wants the version that it replaces. */
function undoing(
  unit: string,
  last: RolloutRecord,
  content: string,
  { view }: StepRun,
): RolloutRecord | undefined {
  const previous = last.contents[last.previous ?? last.before[unit] ?? ""];
  const isActive = last.phase === "running" || last.phase === "paused";
  if (!isActive || previous === undefined || previous === last.contents[last.hash])
    return undefined;
  const back = newRollback(unit, last, view);
  const restored = back.contents[back.before[unit] ?? ""] ?? "";
  return versionOf(restored) === versionOf(content) ? back : undefined;
}

function beginRestart({ unit, units, awaitLast }: StepOf<"restart">, run: StepRun): Outcome {
  const { keys, view, task } = run;
  if (isRestarting(view, unit)) return { type: "wait" };
  const settings = { healthyMs: STABLE_MS, deadlineMs: task.deadlineMs, awaitLast };
  const left = units.filter((name) => view.units.has(name));
  try {
    const record = newRestart(parseUnitName(unit), { ...settings, units: left }, run);
    const key = keys.of("restart", unit);
    return {
      type: "next",
      compare: [unchanged(key, view.records.restart.get(unit)?.modRevision ?? 0)],
      writes: [[putOp(key, encodeRecord("restart", record))]],
    };
  } catch (error) {
    // Replicas that have no machine yet start afresh anyway.
    if (NodeError.is(error) && error.code === "not-launched") return { type: "next", skips: true };
    throw error;
  }
}
