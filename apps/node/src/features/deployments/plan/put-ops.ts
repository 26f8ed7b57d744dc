import type { RequestOp } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import { podNameOf, renderDefinition } from "@flotilla/units/internal";
import { encodeRecord } from "../../../state/records.js";
import { isBatch } from "../../../state/runs/launch.js";
import type { RunCause } from "../../../state/runs/run-record.js";
import { newRun, requestedRecord, withNewRun, withRunOf } from "../../../state/runs/start-run.js";
import { runOps } from "../../../state/runs/write-run.js";
import { definitionOfUnit, factsOf } from "../../../state/units/definitions.js";
import { nextFile } from "../../../state/units/next-file.js";
import { checkPodChange, podOf } from "../../../state/units/pods.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/view/unreadable.js";
import { putOp, unitHash } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { containerFile } from "../../pods/index.js";
import { homeFromContainers } from "../../volumes/index.js";
import type { PlannedRun, Program, PutStep as Step } from "./program.js";

type PutStep = Omit<Step, "type" | "units">;

interface PutContext extends Pick<FeatureContext, "keys" | "view"> {
  readonly files: Program["files"];
  /** Names the runs that the step starts. It is the same for every repetition of the step. */
  readonly id: string;
  readonly cause: RunCause;
  /** Set if several steps share a transaction: all units that they rewrite or destroy. */
  readonly replaced?: ReadonlySet<string>;
}

/** Returns the writes that give a unit a file and a desired state. */
export function putOps(unit: string, step: PutStep, context: PutContext): RequestOp[] {
  const { keys, view, files } = context;
  const { file } = step;
  refuseUnreadable(unreadableOfUnit(view, unit));
  const known = view.units.get(unit)?.value;
  const definition = file === undefined ? undefined : files[file];
  const content = file === undefined ? known?.content : definition && renderDefinition(definition);
  // A one-off with `--rm` is destroyed when it exits, and an autoscaler removes replicas.
  if (content === undefined) return [];
  // A timer may have launched the job since the plan was made.
  if (step.forgetsRun && view.desired.get(unit)?.value.state === "launched") return [];

  const ops: RequestOp[] = [];
  if (content !== known?.content) {
    checkPodChange(unit, content, view, context.replaced);
    const record = nextFile(view, unit, { content, hash: unitHash(content) });
    ops.push(putOp(keys.unit(unit), encodeRecord("unit", record)));
  }
  if (known === undefined) ops.push(...placeOps(unit, step, context));

  const planned = step.runs?.[unit];
  if (planned?.outcome) {
    const model = modelAfter(unit, step, context);
    const as = model !== undefined && isBatch(model) ? "job" : "container";
    const ended = { ...planned, outcome: { ...planned.outcome, as } } as const;
    return [...ops, ...plannedRunOps(unit, unitHash(content), ended, context)];
  }
  return [
    ...ops,
    desiredOp(unit, content, step, context),
    ...keptOps(unit, step, context),
    ...containerRunOps(unit, content, step, context),
  ];
}

/** Returns the model that a unit has after a step. */
function modelAfter(
  unit: string,
  { file }: PutStep,
  { files, view }: PutContext,
): UnitModel | undefined {
  const stored = view.units.get(unit)?.value;
  const definition = file === undefined ? stored && definitionOfUnit(unit, stored) : files[file];
  return definition && factsOf(definition, unit).model;
}

/** Returns the writes that launch a unit with a planned run. `hash` is that of its file. */
function plannedRunOps(
  unit: string,
  hash: string,
  planned: PlannedRun,
  { keys, view, id, cause }: PutContext,
): RequestOp[] {
  const start = { id, cause: planned.cause ?? cause, hash };
  const desired = withNewRun(view.desired.get(unit)?.value, start);
  const machine = view.schedule.get(unit)?.value.machine;
  const progress = planned.outcome && { hash, ...(machine && { machine }) };
  return runOps(keys, unit, desired, { ...newRun(start), ...planned, ...progress });
}

/** Returns the write of a unit's desired state, with a new run if the step starts it. */
function desiredOp(
  unit: string,
  content: string,
  { desired: state, again, runs, forgetsRun, updateStop }: PutStep,
  { keys, view, id, cause }: PutContext,
): RequestOp {
  const known = view.desired.get(unit)?.value;
  const hash = unitHash(content);
  const hasNewFile = hash !== view.units.get(unit)?.value.hash;
  const start = { id, cause: runs?.[unit]?.cause ?? cause, hash, hasNewFile };
  let record = requestedRecord(view, unit, state, start);
  if (again && state === "launched") record = withRunOf(view, unit, record, start);

  if (updateStop) record = { ...record, updateStop: { ...updateStop, run: known?.run ?? "" } };
  if (forgetsRun) delete record.run;
  return putOp(keys.desired(unit), encodeRecord("desired", record));
}

/** Returns the writes that keep a service on its machine when it joins or leaves a pod. */
function placeOps(unit: string, step: PutStep, source: PutContext): RequestOp[] {
  const machine = step.machines?.[unit];
  const ops = podNameOf(unit) ? homeFromContainers(modelAfter(unit, step, source), source) : [];
  if (machine === undefined || !source.view.machines.has(machine)) return ops;
  const record = encodeRecord("schedule", { machine, reason: "its service ran there before" });
  return [...ops, putOp(source.keys.schedule(unit), record)];
}

/**
 * Returns the writes that keep containers in their present desired state while their pod starts. A
 * container follows its pod unless its own record is written in the same transaction.
 */
function keptOps(pod: string, step: PutStep, context: PutContext): RequestOp[] {
  const { keys, view } = context;
  const { keeps = [] } = step;
  const model = keeps.length === 0 ? undefined : modelAfter(pod, step, context);
  return (model?.pod?.containers ?? []).flatMap(({ model: { name } }) => {
    if (!keeps.includes(name.name)) return [];
    const own = view.desired.get(name.name)?.value;
    // A completed job that joins the pod loses its result, so it would run again if it stayed launched.
    const isMember = podOf(view.units.get(name.name)?.value.content)?.unit === pod;
    const state = isMember && own?.state === "launched" ? "launched" : "loaded";
    return putOp(keys.desired(name.name), encodeRecord("desired", { ...own, state }));
  });
}

/** Returns the writes of the planned runs of a pod's containers. */
function containerRunOps(
  pod: string,
  content: string,
  step: PutStep,
  context: PutContext,
): RequestOp[] {
  const { keys, view } = context;
  const { file: key, runs } = step;
  // Without a new file, the containers exist, and the step names them among its units.
  const model = runs && key !== undefined ? modelAfter(pod, step, context) : undefined;
  if (model?.pod === undefined) return [];

  return model.pod.containers.flatMap((container) => {
    const { name } = container.model.name;
    const planned = runs?.[name];
    if (planned === undefined) return [];
    const file = containerFile(container, model, { content, hash: unitHash(content) }, view);
    return [
      putOp(keys.unit(name), encodeRecord("unit", nextFile(view, name, file))),
      ...plannedRunOps(name, file.hash, planned, context),
    ];
  });
}
