import type { DeploymentPlan, OmittedData, ServicePlan } from "@flotilla/client";
import { isFinished } from "../../../../state/launch.js";
import { volumesOf } from "../../../../state/ties.js";
import type { Checkpoint, Part } from "../../../data/index.js";
import { retainedBy } from "../../../projects/index.js";
import { templateOf } from "../../names.js";
import { readAll, type Target } from "../../plan/plan-up.js";
import { isDown, type ProjectState } from "../../plan/project-state.js";
import type { DataJob, Program, Step, Task, WriteStep } from "../../program.js";
import type { ProjectUnit } from "../../project-reader.js";
import { withDataFirst, withFacts } from "./extend-program.js";
import { matchParts } from "./match-parts.js";
import { restoredUnits, unitResults } from "./restored-units.js";
import {
  describeParts,
  type PlanOptions,
  requireMachines,
  type Selection,
  selectData,
  withoutNested,
} from "./select-data.js";

/**
 * Plans a rollback with data. All containers stop, their data becomes a checkpoint, and the restored
 * data is staged. One transaction then switches both the data and the units. A failure before it only
 * starts the containers again.
 */
export async function planDataRollback(
  plan: DeploymentPlan,
  services: Target,
  checkpoint: Checkpoint,
  state: ProjectState,
  options: PlanOptions,
): Promise<Program> {
  const { view, ownership, revisions } = options;
  const { project } = state;
  const verb = `restore the data of revision ${checkpoint.revision} of project ${project}`;
  const known = await revisions.known(project);
  const last = known.at(-1);
  const { exclude = [] } = ownership.project(project)?.checkpointPolicy ?? {};
  const incoming = readAll(services, state);
  const present = selectData(project, { exclude, incoming, last }, options);
  const { targets, replaced, restored } = matchParts(checkpoint, present, verb, options);
  const others = present.parts.filter((part) => !isAmong(part, restored));
  const parts = withoutNested([...replaced, ...others]);
  // The undo needs each replaced path as a part of its own.
  parts.push(...replaced.filter((part) => !parts.some(({ name }) => name === part.name)));
  requireMachines([...restored, ...parts], verb, options);

  const left = present.omitted.filter((one) => !isAmong(one, restored));
  const { revision } = last ?? checkpoint;
  const job: DataJob = {
    project,
    verb,
    parts,
    from: checkpoint.id,
    targets,
    ...(parts.length > 0 && {
      revision,
      retains: retainedBy(known.slice(-1)).references,
      units: unitResults(state, options),
    }),
  };
  const original = known.find((one) => one.revision === checkpoint.revision);
  const { writes, files, runs, tasks } = restoredUnits(services, checkpoint, original, state);
  const rows = plan.services.map((one) => asRestarted(one, tasks));
  const program = withDataFirst(
    { plan: { ...plan, services: rows }, tasks, files, runs },
    switchSteps(job, writes, state, options),
  );
  const gone = incoming
    .flatMap(({ members }) => members.flatMap(({ model }) => volumesOf(model)))
    .filter((name) => !view.records.volume.has(name) && !isAmong({ name }, restored));
  return withFacts(program, {
    checkpoint: {
      ...(parts.length > 0 ? { revision } : { reason: "the project has no data to keep" }),
      data: describeParts(parts, state.units, options),
      omitted: left,
    },
    restoresData: {
      at: checkpoint.at,
      data: describeParts(restored, state.units, options),
      omitted: notRestored({ parts: others, omitted: left }, gone),
    },
  });
}

function isAmong(
  { name, machine }: Pick<Part, "name"> & Partial<Part>,
  parts: readonly Part[],
): boolean {
  return parts.some(
    (one) =>
      [one.name, ...(one.covers ?? [])].includes(name) && (machine ?? one.machine) === one.machine,
  );
}

function notRestored(
  { parts, omitted }: Pick<Selection, "parts" | "omitted">,
  gone: readonly string[],
): OmittedData[] {
  const absent = "the checkpoint does not have it";
  return [
    ...parts.map(({ name }) => ({ name, reason: absent })),
    ...omitted,
    ...[...new Set(gone)].map((name) => ({ name, reason: `${absent}, so it starts empty` })),
  ];
}

/** Returns the steps that stop the project and switch it, and those that start it again instead. */
function switchSteps(
  job: DataJob,
  writes: readonly WriteStep[],
  { units }: ProjectState,
  { view }: PlanOptions,
): { data: Step[]; undo: Step[] } {
  const namesOf = (some: readonly ProjectUnit[]): string[] => some.map(({ name }) => name);
  const live = units.filter(
    ({ name, desired }) => desired === "launched" && !isFinished(view, name),
  );
  const whole = live.filter(({ pod }) => pod === undefined);
  const extra = whole.filter(({ role }) => role === "extra");
  const resumed = whole.filter(
    (one) =>
      one.role === "timer" || ((one.role === "container" || one.role === "pod") && !isDown(one)),
  );
  return {
    data: [
      { type: "data", job, isTrial: true },
      { type: "end-rollouts", units: [...new Set(namesOf(units).map(templateOf))] },
      { type: "destroy", units: namesOf(extra) },
      { type: "put", units: namesOf(whole), desired: "loaded" },
      { type: "await", until: "stopped", units: namesOf(live) },
      { type: "data", job, units: writes },
    ],
    undo: [{ type: "put", units: namesOf(resumed), desired: "launched" }],
  };
}

/** Nothing is rolled out, and unchanged services stop too. */
function asRestarted(plan: ServicePlan, tasks: readonly Task[]): ServicePlan {
  if (plan.action === "update") return { ...plan, action: "replace" };
  const isStarted = tasks
    .filter(({ service }) => service === plan.service)
    .some(({ steps }) => steps.some((step) => step.type === "await" && step.units.length > 0));
  return plan.action === "none" && isStarted ? { ...plan, action: "restart" } : plan;
}
