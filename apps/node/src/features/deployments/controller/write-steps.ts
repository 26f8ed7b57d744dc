import { isDeepStrictEqual } from "node:util";
import { isOneOf } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { parseUnitName } from "@flotilla/units";
import { isSameContainer, renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { claimFence, claimsByName } from "../../../state/data/claims.js";
import { STABLE_MS } from "../../../state/readiness.js";
import { encodeRecord, type RolloutRecord } from "../../../state/records.js";
import { newRollout } from "../../../state/rollouts/new-rollout.js";
import { newRollback } from "../../../state/rollouts/rollback.js";
import { definitionOfUnit, fileOf } from "../../../state/units/definitions.js";
import { instancesOf } from "../../../state/units/instances.js";
import { checkPodChange } from "../../../state/units/pods.js";
import { isFromFolder } from "../../../state/units/unit-models.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/view/unreadable.js";
import {
  deleteOp,
  destroyOps,
  keepVersionOps,
  putOp,
  unchanged,
  unitHash,
} from "../../../state/writes/registry.js";
import { dropWrites } from "../../data/index.js";
import { imagesIn } from "../../images/index.js";
import { versionOf } from "../../projects/index.js";
import { isRestarting, newRestart } from "../../restarts/index.js";
import { homeToContainers } from "../../volumes/index.js";
import type { WriteStep } from "../plan/program.js";
import { requireFile } from "../plan/program.js";
import { putOps } from "../plan/put-ops.js";
import { isMoving } from "../plan/rollout-phase.js";
import { inTime } from "./await-containers.js";
import { awaitNextFiles } from "./await-successors.js";
import { reconfigure } from "./reconfigure.js";
import type { Outcome, StepRun } from "./step-run.js";

type StepOf<Type> = Extract<WriteStep, { type: Type }>;

/** Builds a step's writes from the view. Throws NodeError if the cluster's state forbids them. */
export function writeStep(step: WriteStep, run: StepRun): Outcome {
  switch (step.type) {
    case "put": {
      const delayed = step.updateStop && awaitNextFiles(step.units, run);
      return delayed ?? { type: "next", writes: step.units.map((unit) => putOps(unit, step, run)) };
    }
    case "reconfigure":
      return reconfigure(step.unit, step.strategy, run);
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

/**
 * Builds the writes of steps that take effect in one transaction. A service can join or leave a pod in it,
 * although its containers keep their names.
 */
export function jointWrites(steps: readonly WriteStep[], run: StepRun): RequestOp[][] {
  const replaced = new Set(
    steps.flatMap((step) => (step.type === "put" || step.type === "destroy" ? step.units : [])),
  );
  const groups = steps.flatMap((step) => {
    const outcome = writeStep(step, { ...run, replaced });
    return outcome.type === "next" ? (outcome.writes ?? []) : [];
  });

  // The store refuses a transaction that both deletes and writes a key.
  const textOf = (key: Uint8Array): string => Buffer.from(key).toString();
  const written = new Set(
    groups.flat().flatMap((op) => (op.type === "put" ? textOf(op.request.key) : [])),
  );
  const isOverwritten = (op: RequestOp): boolean =>
    op.type === "delete" && written.has(textOf(op.request.key));
  return groups.map((group) => group.filter((op) => !isOverwritten(op)));
}

/** Waits for the rollout of a cancelled deployment or of another client, which may be migrating data. */
export function awaitEarlierUpdate(run: StepRun): Outcome {
  const { service } = run.task;
  return inTime(run, `an earlier update of ${service}`, {
    hint: `if it hangs, run flotilla compose -p ${run.project} kill ${service}, and then this command again`,
  });
}

/** Destroys units, and the instances of the templates among them. */
function destroy({ units, keepsHomes }: StepOf<"destroy">, run: StepRun): Outcome {
  const { keys, view } = run;
  // Templates and timers go first, or they could bring an instance back.
  const sources = units.filter((name) => /@\.|\.timer$/.test(name));
  const instances = units
    .flatMap((name) => (name.includes("@.") ? instancesOf(name, view) : []))
    // A folder's instance may have a file of its own, and is destroyed only by name.
    .filter((name) => !isFromFolder(view.units.get(name)?.value.content ?? ""));
  const all = new Set([...sources, ...units, ...instances]);
  // A program that has files states the versions itself.
  const keepsVersions = Object.keys(run.files).length === 0;
  const writes = [...all].map((name) => [
    ...(keepsHomes ? [] : homeToContainers(name, run)),
    ...(keepsVersions && !all.has(parseUnitName(name).template ?? name)
      ? keepVersionOps(keys, view, name)
      : []),
    ...destroyOps(keys, name),
  ]);
  return { type: "next", writes };
}

/**
 * Deletes checkpoints. If one is being read, `down -v` waits for the reader, and any other
 * deployment leaves it to the next.
 */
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

/** Deletes the records of rollouts that have neither succeeded nor been reverted. */
function endRollouts({ units }: StepOf<"end-rollouts">, { keys, view }: StepRun): Outcome {
  const open = units.filter(
    (unit) => !isOneOf(view.rollouts.get(unit)?.value.phase ?? "done", ["done", "reverted"]),
  );
  return { type: "next", writes: open.map((unit) => [deleteOp(keys.rollout(unit))]) };
}

/**
 * Starts the rollout of a unit's new file, once no earlier one is in progress. A rollback reverts
 * the earlier one instead, if that leads to its version.
 */
function beginRollout(
  { unit, strategy, undo, revertsTo = {} }: StepOf<"rollout">,
  run: StepRun,
): Outcome {
  const { keys, view, files } = run;
  const definition = requireFile(files, unit);
  const content = renderDefinition(definition);
  const last = view.rollouts.get(unit);
  refuseUnreadable(unreadableOfUnit(view, unit));

  const back = undo && last ? revertTo(unit, last.value, definition, run) : undefined;
  if (back === undefined && isMoving(last?.value)) return awaitEarlierUpdate(run);
  checkPodChange(unit, content, view);
  const record =
    back ?? withRevertFiles(newRollout(parseUnitName(unit), content, strategy, view), revertsTo);
  const caused = run.cause === "deploy" ? record : { ...record, cause: run.cause };
  return {
    type: "next",
    compare: [unchanged(keys.rollout(unit), last?.modRevision ?? 0)],
    writes: [[putOp(keys.rollout(unit), encodeRecord("rollout", caused))]],
  };
}

/** Makes a new rollout revert to `files`, which are keyed by the hashes of the files that they stand in for. */
function withRevertFiles(
  record: RolloutRecord,
  files: Readonly<Record<string, string>>,
): RolloutRecord {
  const contents = { ...record.contents };
  for (const content of Object.values(files)) contents[unitHash(content)] = content;

  const standIn = (hash: string): string => (files[hash] ? unitHash(files[hash]) : hash);
  const before = Object.entries(record.before).map(([unit, hash]) => [unit, standIn(hash)]);
  const adapted = { ...record, contents, before: Object.fromEntries(before) };
  return record.previous ? { ...adapted, previous: standIn(record.previous) } : adapted;
}

/**
 * Returns the record that reverts an active rollout, if that restores the version of `wanted`.
 * This is the usual rollback of an update that hangs.
 */
function revertTo(
  unit: string,
  last: RolloutRecord,
  wanted: UnitDefinition,
  { view }: StepRun,
): RolloutRecord | undefined {
  const previous = last.contents[last.previous ?? last.before[unit] ?? ""];
  const isActive = last.phase === "running" || last.phase === "paused";
  if (!isActive || previous === undefined || previous === last.contents[last.hash])
    return undefined;

  const back = newRollback(unit, last, view);
  const restoredHash = back.before[unit] ?? "";
  const restored = definitionOfUnit(unit, { content: back.contents[restoredHash] ?? "" });
  if (versionOf(restored) === versionOf(wanted)) return back;

  // The rollback may keep a protection that the update has added, so its own file is restored.
  const hasSameImages = isDeepStrictEqual(imagesIn(restored.pins), imagesIn(wanted.pins));
  const { content, hash } = fileOf(wanted);
  if (!hasSameImages || !isSameContainer(restored, wanted) || hash === last.hash) return undefined;
  return withRevertFiles(back, { [restoredHash]: content });
}

/** Starts a rolling restart, once no earlier one is in progress. */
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
