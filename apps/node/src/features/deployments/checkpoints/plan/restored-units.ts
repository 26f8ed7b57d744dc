import type { UnitModel } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import type { Desired } from "../../../../state/records.js";
import { isBatch, launchOf } from "../../../../state/runs/launch.js";
import { holdsNothing, isFinished, runOf } from "../../../../state/runs/run.js";
import { recordedRunOf } from "../../../../state/runs/run-record.js";
import { factsOf } from "../../../../state/units/definitions.js";
import { withContainers } from "../../../../state/units/pods.js";
import type { Checkpoint } from "../../../data/index.js";
import type { StoredRevision } from "../../../projects/index.js";
import { isJob } from "../../plan/is-job.js";
import { templateOf } from "../../plan/names.js";
import { planUp, readAll, type Target } from "../../plan/plan-up.js";
import { completedRun, RESUMED, runsFor } from "../../plan/planned-runs.js";
import { isWrite, type Program, type Step, type WriteStep } from "../../plan/program.js";
import type { ProjectUnit } from "../../plan/project-reader.js";
import type { ProjectState } from "../../plan/project-state.js";
import type { PlanOptions } from "./select-data.js";

/** The units that were launched when a checkpoint was taken, and those that had completed. */
export type UnitResults = NonNullable<Checkpoint["units"]>;

/** The facts of a checkpoint that tell which jobs its data has the results of. */
type JobHistory = Pick<Checkpoint, "units" | "jobEnds" | "jobFiles" | "at">;

/** The part of a rollback with data that concerns units. */
export interface RestoredUnits extends Pick<Program, "files" | "runs" | "tasks"> {
  /** They give the project the revision's units, in the transaction that switches the data. */
  readonly writes: WriteStep[];
}

/** Returns the results of a project's units, for its checkpoint. */
export function unitResults({ units }: ProjectState, { view }: PlanOptions): UnitResults {
  const launched = units.filter(
    ({ desired, role }) => desired === "launched" && role !== "one-off",
  );
  const hasCompleted = ({ name, pod, containers: [container] }: ProjectUnit): boolean => {
    if (pod === undefined) return holdsNothing(runOf(view, name));
    // The store has no exit for a pod's container that ended under an early release, so use its state.
    const { launch, exit } = container?.state?.run ?? {};
    return exit?.failed === false && launch === launchOf(view, name);
  };
  const stopped = units.filter((unit) => isStoppedAfterSuccess(unit, view));
  return Object.fromEntries([
    ...launched.map((unit) => [unit.name, hasCompleted(unit) ? "completed" : "launched"]),
    ...stopped.map((unit) => [unit.name, "completed"]),
  ]);
}

/** Tells whether a Compose container was stopped, alone or with its pod, after it had completed. */
function isStoppedAfterSuccess(unit: ProjectUnit, view: PlanOptions["view"]): boolean {
  const { name, role, desired, definition, hash, pod } = unit;
  if (role !== "container" || desired !== "loaded") return false;
  if (factsOf(definition).composeSection === undefined) return false;
  const run = recordedRunOf(view, name);
  if (run?.outcome?.result !== "succeeded") return false;

  // An update of a running pod changes the files of all its containers, but starts only the selected ones.
  if (pod !== undefined && launchOf(view, pod) !== undefined) return true;
  return run.hash === hash;
}

/**
 * Plans a revision's services as an `up` of an empty project. The writes of that plan are taken out, so
 * that one transaction can make them all, and its tasks are left to wait for the containers.
 */
export function restoredUnits(
  target: Target,
  checkpoint: JobHistory,
  revision: StoredRevision | undefined,
  state: ProjectState,
): RestoredUnits {
  const fresh = planFromScratch(target, checkpoint, state);
  const { writes, completed } = withJobResults(fresh, checkpoint, revision, state);

  // The tasks keep only their waits, and do not wait for the jobs that count as completed.
  const keepWait = (step: Step): Step | [] => {
    if (isWrite(step) || step.type === "await-idle") return [];
    if (step.type !== "await") return step;
    return { ...step, units: step.units.filter((name) => !completed.has(name)) };
  };
  const tasks = fresh.tasks.map((task) => ({
    ...task,
    action: task.action === "create" ? ("restart" as const) : task.action,
    steps: task.steps.flatMap(keepWait),
  }));

  const unwanted = unwantedUnits(writes, fresh.files, state);
  const removed = unwanted
    .filter(({ role }) => role === "template")
    .map(({ definition }) => ({ definition, instances: 0 }));
  return {
    files: fresh.files,
    runs: [...fresh.runs, ...removed],
    tasks,
    writes: [{ type: "destroy", units: unwanted.map(({ name }) => name) }, ...writes],
  };
}

/** Returns the units that the revision does not have, and the containers that move to another pod. */
function unwantedUnits(
  writes: readonly WriteStep[],
  files: Program["files"],
  { units }: ProjectState,
): ProjectUnit[] {
  const nextFiles = new Map<string, UnitDefinition | undefined>();
  for (const step of writes) {
    if (step.type !== "put" || step.file === undefined) continue;
    for (const name of step.units) nextFiles.set(name, files[step.file]);
  }

  const staysInPod = ({ name, pod = "" }: ProjectUnit): boolean =>
    containersOf(pod, nextFiles.get(pod)).includes(name);
  return units.filter(
    (unit) => unit.role !== "one-off" && !nextFiles.has(unit.name) && !staysInPod(unit),
  );
}

/** Plans an `up` of an empty project. A unit stays stopped if it is so now, and was at the checkpoint too. */
function planFromScratch(target: Target, checkpoint: JobHistory, state: ProjectState): Program {
  const { units: results = {} } = checkpoint;
  const finished = finishedBystanders(target, checkpoint, state);

  // `stop` records no revision. If nothing at all ran, the project was stopped only for the upgrade.
  const wasRunning = Object.values(results).includes("launched");
  const staysStopped = (name: string): boolean =>
    finished.includes(name) ||
    (wasRunning && results[name] === undefined && desiredNow(name, state) === "loaded");
  const desiredOf = (name: string, stored: Desired): Desired => {
    if (staysStopped(name)) return "loaded";
    return isOrWasLaunched(name, results, state) ? "launched" : stored;
  };
  const services = target.services.map((service) => {
    const stored = Object.entries(service.desired ?? {});
    const waits = isJobOnDemand(service);
    const desired = stored.map(
      ([name, value]) => [name, waits ? "loaded" : desiredOf(name, value)] as const,
    );
    return { ...service, desired: Object.fromEntries(desired) };
  });

  const empty = { ...state, units: [] };
  const podMembers = readAll(target, empty).flatMap(({ model, members }) =>
    model.pod ? members : [],
  );
  const inactive = podMembers
    .filter(
      ({ model, instances }) =>
        model.container?.pod?.startsWithPod === false || instances.every(staysStopped),
    )
    .map(({ service }) => service);
  return planUp({ ...target, services, remove: [], inactive }, empty);
}

/** Such a job stays launched after a timer or a command has run it, but a rollback must not repeat it. */
function isJobOnDemand({ definition, onDemand }: Target["services"][number]): boolean {
  const { model } = factsOf(definition);
  return onDemand === true && model !== undefined && isJob({ model });
}

/**
 * Lists the finished containers of bystanders that did not run at the checkpoint, such as a tool that had
 * failed before it. Those that had completed by then are left out, because they get their result back.
 */
function finishedBystanders(
  { bystanders = [] }: Target,
  { units: results = {}, at }: JobHistory,
  state: ProjectState,
): string[] {
  const wasIdle = ({ name, containers }: ProjectUnit): boolean => {
    if (results[name] === undefined) return true;
    if (results[name] === "completed") return false;
    return containers.every((container) => (container.state?.changedAt ?? 0) <= at);
  };
  return state.units
    .filter((unit) => unit.role === "container" && bystanders.includes(unit.service))
    .filter((unit) => unit.containers.every(({ run }) => isFinished(run)) && wasIdle(unit))
    .map((unit) => unit.name);
}

/**
 * Returns the writes of a program, changed so that a job runs only if the checkpoint lacks its result.
 * `completed` has the jobs that do not run.
 */
function withJobResults(
  program: Program,
  checkpoint: JobHistory,
  revision: StoredRevision | undefined,
  state: ProjectState,
): { writes: WriteStep[]; completed: Set<string> } {
  const { units: results = {}, jobEnds = {}, jobFiles = {}, at } = checkpoint;
  const planned = program.tasks.flatMap(({ steps }) => steps.filter(isWrite));
  const resumed = resumedUnits(program, planned, results, state);

  const completed = new Set<string>();
  const writes = planned.flatMap((step): WriteStep[] => {
    if (step.type !== "put" || step.desired !== "launched") return [step];
    const file = program.files[step.file ?? ""];
    return step.units.map((name) => {
      const put = { ...step, units: [name] };
      const result = results[name];
      if (result ? result === "completed" : isPresumedComplete(name, file, revision)) {
        completed.add(name);
        return { ...put, runs: { [name]: completedRun(jobEnds[name] ?? at, jobFiles[name]) } };
      }

      const containers = containersOf(name, file);
      const exited = containers.filter((container) => results[container] === "completed");
      for (const container of exited) completed.add(container);
      const returning = [name, ...containers].filter((unit) => resumed.has(unit));
      const runs = { ...runsFor(returning, RESUMED), ...runsFor(exited, completedRun()) };
      // The store refuses a transaction that writes a container's desired state twice.
      const keeps = (step.keeps ?? []).filter((container) => !exited.includes(container));

      // A job that has completed since must run again, because the data lacks its result.
      const again = result === "launched";
      return { ...put, again, runs, keeps };
    });
  });
  return { writes, completed };
}

/** Returns the units that only resume, and so wait for no service that is stopped. */
function resumedUnits(
  program: Program,
  writes: readonly WriteStep[],
  results: UnitResults,
  state: ProjectState,
): Set<string> {
  const launched = writes.flatMap((step) => launchedBy(step, program.files));
  const awaitable = launched.flatMap(({ name: { name } }) => [name, templateOf(name)]);
  const wasUp = hadAwaitedJobsCompleted(program, results);

  const isResumed = (model: UnitModel): boolean => {
    const { name } = model.name;
    if (results[name] === "completed") return false;
    // Each container of a pod adds writes to the transaction, and only start conditions need them.
    if (model.container?.pod && !model.flotilla.waitFor?.length) return false;

    // It ran although a service that it depends on was stopped or removed, and does so again.
    const ranAlone = isOrWasLaunched(name, results, state) && awaitsOthersThan(awaitable, model);
    // Frozen services return as after a power cut, when the members of a database need each other.
    const returns = wasUp && results[name] === "launched" && !isBatch(model);
    return ranAlone || returns;
  };
  return new Set(launched.filter(isResumed).map(({ name }) => name.name));
}

/**
 * Tells whether a unit is a job of a revision that has worked. This decides if the checkpoint has no result
 * for it, because the project was down or stopped, or because an early release stored it without `units`.
 */
function isPresumedComplete(
  name: string,
  file: UnitDefinition | undefined,
  revision: StoredRevision | undefined,
): boolean {
  const { model, compose } = file ? factsOf(file, name) : {};
  const { outcome, unconfirmed = [] } = revision ?? {};
  const hasWorked = outcome === undefined && !unconfirmed.includes(compose?.service ?? "");
  return hasWorked && model !== undefined && isBatch(model);
}

/** If not, services were still waiting at the checkpoint, and must do so again for as long as it takes. */
function hadAwaitedJobsCompleted({ runs }: Program, results: UnitResults): boolean {
  const completed = Object.keys(results).filter((name) => results[name] === "completed");
  return runs
    .flatMap(({ definition }) => factsOf(definition).model ?? [])
    .flatMap(withContainers)
    .flatMap((model) => model.flotilla.waitFor ?? [])
    .filter(({ state }) => state === "completed")
    .every(({ unit }) => completed.some((name) => unit === name || unit === templateOf(name)));
}

function isOrWasLaunched(name: string, results: UnitResults, state: ProjectState): boolean {
  return results[name] !== undefined || desiredNow(name, state) === "launched";
}

function desiredNow(name: string, state: ProjectState): Desired | undefined {
  return state.units.find((unit) => unit.name === name)?.desired;
}

/** Returns the units that a step launches, with the containers that start with its pods. */
function launchedBy(step: WriteStep, files: Program["files"]): UnitModel[] {
  if (step.type !== "put" || step.desired !== "launched") return [];
  const { units, file = "", keeps = [] } = step;
  const definition = files[file];
  if (definition === undefined) return [];
  return units
    .flatMap((name) => factsOf(definition, name).model ?? [])
    .flatMap(withContainers)
    .filter(({ name }) => !keeps.includes(name.name));
}

/** Returns the names of a unit's containers, if it is a pod. */
function containersOf(name: string, file: UnitDefinition | undefined): string[] {
  const model = file && factsOf(file, name).model;
  return model?.pod?.containers.map((container) => container.model.name.name) ?? [];
}

function awaitsOthersThan(names: readonly string[], model: UnitModel): boolean {
  const conditions = model.flotilla.waitFor ?? [];
  return conditions.some(({ unit, optional }) => !optional && !names.includes(unit));
}
