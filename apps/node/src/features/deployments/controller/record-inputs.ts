import { inputsOps } from "../../../state/job-inputs.js";
import { unchanged } from "../../../state/registry.js";
import { isCompletedJob, runOf } from "../../../state/run.js";
import { dataIdOf } from "../../volumes/index.js";
import type { AwaitStep } from "../plan/program.js";
import type { Outcome, StepRun } from "./step-run.js";

/**
 * Ends the wait for a job, and records what it ran on. A new volume has no ID before that. Inputs that are
 * recorded already stay, because the job has not run again since.
 */
export function recordInputs({ units, inputs }: AwaitStep, run: StepRun): Outcome {
  const { view, keys } = run;
  if (inputs === undefined) return { type: "next" };

  const volumes = Object.fromEntries(inputs.volumes.map((name) => [name, dataIdOf(view, name)]));
  const due = units.flatMap((job) => {
    const result = runOf(view, job);
    if (!isCompletedJob(result) || result.inputs?.volumes) return [];
    return { job, added: { ...inputs, ...result.inputs, volumes } };
  });
  if (due.length === 0) return { type: "next" };

  return {
    type: "next",
    compare: due.map(({ job }) =>
      unchanged(keys.finished(job), view.finished.get(job)?.modRevision ?? 0),
    ),
    writes: due.map(({ job, added }) => inputsOps(run, job, added)),
  };
}
