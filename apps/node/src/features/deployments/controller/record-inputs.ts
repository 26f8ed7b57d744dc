import { isDeepStrictEqual } from "node:util";
import { withInputs } from "../../../state/runs/job-inputs.js";
import { recordedRunOf } from "../../../state/runs/run-record.js";
import { updateRun } from "../../../state/runs/write-run.js";
import { dataIdOf } from "../../volumes/index.js";
import type { AwaitStep } from "../plan/program.js";
import type { Outcome, StepRun } from "./step-run.js";

/**
 * Returns the outcome of an `await` step whose wait is over. Its writes record the inputs of each job: the
 * digest that its files had before its start and, once it has completed, the IDs of its volumes' data. The
 * next `up` runs the job again if they differ. A new volume has no ID when the deployment is planned.
 */
export function recordInputs(
  { units, inputs }: AwaitStep,
  step: StepRun,
): Extract<Outcome, { type: "next" }> {
  const { view } = step;
  if (inputs === undefined) return { type: "next" };

  const { files } = inputs;
  const volumes = Object.fromEntries(inputs.volumes.map((name) => [name, dataIdOf(view, name)]));
  const writes = units.flatMap((job) => {
    const run = recordedRunOf(view, job);
    if (run === undefined) return [];

    const needsVolumes = run.outcome?.as === "job" && run.inputs?.volumes === undefined;
    const next = withInputs(run, { ...(files && { files }), ...(needsVolumes && { volumes }) });
    return isDeepStrictEqual(next.inputs, run.inputs ?? {}) ? [] : updateRun(step, job, next);
  });
  if (writes.length === 0) return { type: "next" };

  return {
    type: "next",
    compare: writes.flatMap(({ compare }) => compare),
    writes: writes.map(({ success }) => [...success]),
  };
}
