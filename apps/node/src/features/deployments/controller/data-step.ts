import type { DeploymentFailure, VolumeInfo } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import { transactions } from "../../../state/guarded-writes.js";
import { encodeRecord } from "../../../state/records.js";
import { noneUnder, putOp, unchanged } from "../../../state/registry.js";
import { isCompletedJob, runOf } from "../../../state/run.js";
import { REQUEST_BYTES } from "../../../store/node-store.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import {
  type CheckpointRecord,
  commitWrites,
  type Part,
  type Prepared,
  type Target,
} from "../../data/index.js";
import { setProjectTags } from "../../images/index.js";
import { resourceId } from "../../projects/index.js";
import { listVolumes, unchangedVolumes } from "../../volumes/index.js";
import type { DataStep } from "../plan/program.js";
import { ANSWER_MS, type Outcome, type StepRun } from "./step-run.js";
import { writeStep } from "./write-steps.js";

/**
 * Has the machines prepare the data, and then commits it in one transaction: the checkpoint, the
 * volumes' new copies, and the units that use them.
 */
export function dataStep(step: DataStep, run: StepRun): Outcome {
  const { view, keys, store, memory } = run;
  const { job, isTrial = false, units = [] } = step;
  const prepared = memory.answer("", () => prepare(step, run))?.value;
  if (prepared === undefined) return { type: "wait", ms: ANSWER_MS };
  if ("failure" in prepared) return { type: "fail", failure: prepared.failure };
  if (isTrial) return { type: "next" };
  const { id, record } = prepared;
  const fail = (reason: string): Outcome => ({ type: "fail", failure: failureOf(step, reason) });
  const known = view.records.checkpoint.get(id);
  if (known?.value.state !== "taking") return fail("it was interrupted");
  const obstacle = changedData(record, run) ?? (units.length > 0 ? startedUnit(run) : undefined);
  if (obstacle !== undefined) return fail(obstacle);
  const taken = { ...record, ...(record.units && finalResults(record, run)) };
  const key = keys.of("checkpoint", id);
  const writes = [
    ...units.flatMap((one) => {
      const outcome = writeStep(one, run);
      return outcome.type === "next" ? (outcome.writes ?? []) : [];
    }),
    ...ownersOfNew(record, run),
    ...setProjectTags(keys, run.project, step.images ?? {}).map((write) => [write]),
    ...commitWrites(run, id, taken),
    ...(job.retains
      ? [
          [
            putOp(
              keys.of("retained", `${job.project}/${id}`),
              encodeRecord("retained", { units: [], always: true, references: job.retains }),
            ),
          ],
        ]
      : []),
  ];
  const guarded = writes.map((success) => ({ compare: [], success }));
  if (transactions(guarded, REQUEST_BYTES / 4, txnOpsMax(store)).length > 1) {
    return fail("the project is too large for one transaction of the store");
  }
  const desired = noneUnder(keys.desired(`${run.project}-`));
  return {
    type: "next",
    writes,
    compare: [
      unchanged(key, known.modRevision),
      ...unchangedVolumes(run),
      { ...desired, target: "mod", result: "less", revision: view.revision + 1 },
    ],
  };
}

/**
 * The plan names volume copies, and is older than the operations that the deployment has waited for.
 * A machine would pause the writers for a copy that is out of use, or report it as lost data.
 */
function prepare(step: DataStep, run: StepRun): Promise<Prepared> {
  const { job, isTrial = false } = step;
  const current = listVolumes(run).filter(
    ({ state }) => state !== "orphaned" && state !== "deleting",
  );
  const reason = replacedPart(job.parts, current);
  if (reason !== undefined) return Promise.resolve({ failure: failureOf(step, reason) });
  return run.effects.prepareData(job, run.origin, isTrial);
}

function failureOf({ job }: DataStep, reason: string): DeploymentFailure {
  const message = `cannot ${job.verb}: ${reason}; nothing was changed`;
  return { code: "checkpoint-failed", message, hint: "run the command again" };
}

/** Describes the first part whose volume copy is not among `volumes`. */
function replacedPart(parts: readonly Part[], volumes: readonly VolumeInfo[]): string | undefined {
  const gone = parts.find(
    ({ name, id, machine }) =>
      id && !volumes.some((one) => one.name === name && one.id === id && one.machine === machine),
  );
  return gone && `volume ${gone.name} was moved, replaced or removed meanwhile`;
}

/** A move, a failover or a restore may have overtaken the deployment. */
function changedData(record: CheckpointRecord, run: StepRun): string | undefined {
  const volumes = listVolumes(run).filter(({ state }) => state === "ready");
  const replaced = replacedPart(record.parts, volumes);
  if (replaced !== undefined) return replaced;
  // The volumes that are created must still be new. An empty one of the project's own may be replaced.
  const taken = newVolumes(record).find(({ name, source }) =>
    name === source.name
      ? volumes.some((one) => one.name === name) ||
        (ownerOf(name, run) ?? run.project) !== run.project
      : run.view.records.volume.has(name),
  );
  return taken && `volume ${taken.name} was created meanwhile`;
}

/** Returns the targets that replace no present data. */
function newVolumes({ parts, staged }: CheckpointRecord): Target[] {
  const targets = staged?.targets ?? [];
  return targets.filter(({ name, inPlace }) => !inPlace && !parts.some((one) => one.name === name));
}

function ownerOf(volume: string, { view }: StepRun): string | undefined {
  return view.records.owner.get(`volume/${volume}`)?.value.project;
}

/** A project loses the name of a volume when that is removed. An anonymous one belongs to its unit's owner. */
function ownersOfNew(record: CheckpointRecord, run: StepRun): RequestOp[][] {
  const owner = encodeRecord("owner", { project: run.project });
  const ids = newVolumes(record).map(({ name, owner }) =>
    resourceId(owner ? { kind: "unit", name: owner.unit } : { kind: "volume", name }),
  );
  return [...new Set(ids)]
    .filter((id) => !run.view.records.owner.has(id))
    .map((id) => [putOp(run.keys.of("owner", id), owner)]);
}

/** A checkpoint waits for the jobs that write to its data, so they may complete after it was planned. */
function finalResults(
  { units: planned = {}, at }: CheckpointRecord,
  { view }: StepRun,
): Pick<CheckpointRecord, "units" | "jobEnds" | "jobFiles"> {
  const units = { ...planned };
  const jobEnds: Record<string, number> = {};
  const jobFiles: Record<string, string> = {};
  for (const name of Object.keys(planned)) {
    const run = runOf(view, name);
    if (!isCompletedJob(run) || run.at > at) continue;
    units[name] = "completed";
    jobEnds[name] = run.at;
    if (run.inputs?.files) jobFiles[name] = run.inputs.files;
  }
  return { units, jobEnds, jobFiles };
}

function startedUnit({ reader, project, view }: StepRun): string | undefined {
  const started = reader
    .units(project)
    .find(({ name, desired }) => desired === "launched" && !isCompletedJob(runOf(view, name)));
  return started && `${started.shown} was started meanwhile`;
}
