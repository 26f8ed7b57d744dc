import type { UpRequest } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { reachOf } from "../../../state/runs/job-inputs.js";
import { isCompletedJob } from "../../../state/runs/run.js";
import { isJob } from "./is-job.js";
import { templateOf } from "./names.js";
import type { ProjectState } from "./project-state.js";
import type { Wanted } from "./wanted.js";

/**
 * Notes for each job the volumes that it can change, and sets `rerun` if it has completed on other
 * data than they have now. A migration then runs again on a new or restored database.
 */
export function withJobData(
  all: readonly Wanted[],
  { until }: Pick<UpRequest, "until">,
  state: ProjectState,
): Wanted[] {
  return all.map((wanted) => {
    if (!isJob(wanted) || wanted.timer || until === "created") return wanted;
    const jobVolumes = volumesOfJob(wanted.model, all, state);
    return {
      ...wanted,
      jobVolumes,
      ...(hasOtherData(wanted, jobVolumes, state) && { rerun: true }),
    };
  });
}

/** Returns the volumes that a job can change once `all` are deployed. */
function volumesOfJob(job: UnitModel, all: readonly Wanted[], { units }: ProjectState): string[] {
  const modelsOf = (unit: string): UnitModel[] => {
    const member = all
      .flatMap(({ members }) => members)
      .find((candidate) => candidate.unit === unit);
    const model = (member ?? units.find(({ name }) => templateOf(name) === unit))?.model;
    return model ? [model] : [];
  };

  const names = reachOf(job, modelsOf)
    .flatMap(({ container }) => container?.volumes ?? [])
    .flatMap(({ name, readOnly }) => (readOnly ? [] : (name ?? [])));
  return [...new Set(names)];
}

/** Tells whether a job has completed on other data than these volumes have. */
function hasOtherData(
  { instances }: Wanted,
  volumes: readonly string[],
  state: ProjectState,
): boolean {
  return state.units.some(({ name, model, run }) => {
    if (!instances.includes(name) || !model || !run || !isCompletedJob(run)) return false;

    const { isRestored = false, volumes: recorded } = run.inputs ?? {};
    if (isRestored) return true;
    if (recorded) return volumes.some((volume) => recorded[volume] !== state.dataIdOf(volume));

    // Without a record, it is taken to have run on the volumes that are deployed.
    const deployed = volumesOfJob(model, [], state);
    return volumes.some((volume) => !deployed.includes(volume));
  });
}
