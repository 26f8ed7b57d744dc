import type { UnitModel } from "@flotilla/units";
import { isBatch, launchOf } from "../../../../state/launch.js";
import { withContainers } from "../../../../state/pods.js";
import type { Desired } from "../../../../state/records.js";
import { holdsNothing, runOf } from "../../../../state/run.js";
import { parseUnit } from "../../../../state/unit-models.js";
import type { Checkpoint } from "../../../data/index.js";
import type { StoredRevision } from "../../../projects/index.js";
import { templateOf } from "../../plan/names.js";
import { planUp, readAll, type Target } from "../../plan/plan-up.js";
import { isWrite, type Program, type Step, type WriteStep } from "../../plan/program.js";
import type { ProjectUnit } from "../../plan/project-reader.js";
import type { ProjectState } from "../../plan/project-state.js";
import type { PlanOptions } from "./select-data.js";

/** The units that were launched when a checkpoint was taken, and whether they had completed. */
export type UnitResults = NonNullable<Checkpoint["units"]>;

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
    // A leader of an earlier release records no exit for a pod's container.
    const { launch, exit } = container?.state?.run ?? {};
    return exit?.failed === false && launch === launchOf(view, name);
  };
  return Object.fromEntries(
    launched.map((unit) => [unit.name, hasCompleted(unit) ? "completed" : "launched"]),
  );
}

/**
 * Plans a revision's services as an `up` of an empty project. The writes of that plan are taken out, so
 * that one transaction can make them all, and its tasks are left to wait for the containers.
 */
export function restoredUnits(
  target: Target,
  checkpoint: Pick<Checkpoint, "units" | "jobEnds" | "jobFiles" | "at">,
  revision: StoredRevision | undefined,
  state: ProjectState,
): RestoredUnits {
  const { units: results = {}, jobEnds = {}, jobFiles = {}, at } = checkpoint;
  const hasCompleted = (name: string, file: string): boolean => {
    if (results[name] !== undefined) return results[name] === "completed";
    // The project was down or stopped, or an earlier release took the checkpoint.
    const { model, compose } = parseUnit(name, file);
    const { outcome, unconfirmed = [] } = revision ?? {};
    const hasWorked = outcome === undefined && !unconfirmed.includes(compose?.service ?? "");
    return hasWorked && model !== undefined && isBatch(model);
  };
  const runs = (name: string): boolean =>
    results[name] !== undefined ||
    state.units.some((one) => one.name === name && one.desired === "launched");
  // `stop` records no revision. If nothing at all ran, the project was stopped only for the upgrade.
  const staysStopped = (name: string): boolean =>
    Object.keys(results).length > 0 &&
    state.units.some((one) => one.name === name && one.desired === "loaded");
  const desiredOf = (name: string, stored: Desired): Desired => {
    if (runs(name)) return "launched";
    return staysStopped(name) ? "loaded" : stored;
  };
  const services = target.services.map((one) => {
    const desired = Object.entries(one.desired ?? {}).map(([name, stored]): [string, Desired] => [
      name,
      desiredOf(name, stored),
    ]);
    return { ...one, desired: Object.fromEntries(desired) };
  });
  const empty = { ...state, units: [] };
  const isIdle = (name: string): boolean => !runs(name) && staysStopped(name);
  const inactive = readAll(target, empty)
    .flatMap(({ model, members }) => (model.pod ? members : []))
    .filter(
      ({ model, instances }) =>
        model.container?.pod?.startsWithPod === false || instances.every(isIdle),
    )
    .map(({ service }) => service);
  const fresh = planUp({ ...target, services, remove: [], inactive }, empty);

  const completed = new Set<string>();
  const writes = fresh.tasks.flatMap(({ steps }) => steps.filter(isWrite));
  const launched = writes.flatMap((step) =>
    step.type === "put" && step.desired === "launched"
      ? step.units.flatMap((name) => namesIn(name, fresh.files[step.file ?? ""] ?? ""))
      : [],
  );
  const puts = writes.flatMap((step): WriteStep[] => {
    if (step.type !== "put" || step.desired !== "launched") return [step];
    return step.units.map((name) => {
      const put = { ...step, units: [name] };
      const file = fresh.files[step.file ?? ""] ?? "";
      if (hasCompleted(name, file)) {
        completed.add(name);
        const completedFor = jobFiles[name];
        return { ...put, completedAt: jobEnds[name] ?? at, ...(completedFor && { completedFor }) };
      }
      const { model } = parseUnit(name, file);
      const exited = (model?.pod?.containers ?? [])
        .map(({ model }) => model.name.name)
        .filter((container) => results[container] === "completed");
      for (const container of exited) completed.add(container);
      // It ran although a service that it depends on was stopped or removed, and does so again.
      const hasRun = runs(name) && awaitsOthersThan(launched, model);
      // A job that has completed since must run again, because the data lacks its result.
      return { ...put, again: results[name] === "launched", exited, ...(hasRun && { hasRun }) };
    });
  });
  const waits = (step: Step): Step | [] => {
    if (isWrite(step) || step.type === "await-idle") return [];
    if (step.type !== "await") return step;
    return { ...step, units: step.units.filter((name) => !completed.has(name)) };
  };
  const tasks = fresh.tasks.map((task) => ({
    ...task,
    action: task.action === "create" ? ("restart" as const) : task.action,
    steps: task.steps.flatMap(waits),
  }));

  const kept = new Set(puts.flatMap((step) => (step.type === "put" ? step.units : [])));
  const unwanted = state.units.filter(
    ({ name, pod, role }) => !kept.has(name) && !pod && role !== "one-off",
  );
  const removed = unwanted
    .filter(({ role }) => role === "template")
    .map(({ name, content }) => ({ name, content, instances: 0 }));
  return {
    files: fresh.files,
    runs: [...fresh.runs, ...removed],
    tasks,
    writes: [{ type: "destroy", units: unwanted.map(({ name }) => name) }, ...puts],
  };
}

/** Returns the names by which a WaitFor= condition can refer to a unit, or to its pod's containers. */
function namesIn(name: string, file: string): string[] {
  const { model } = parseUnit(name, file);
  const names = model ? withContainers(model).map((one) => one.name.name) : [name];
  return [...names, ...names.map(templateOf)];
}

function awaitsOthersThan(names: readonly string[], model: UnitModel | undefined): boolean {
  const conditions = model?.flotilla.waitFor ?? [];
  return conditions.some(({ unit, optional }) => !optional && !names.includes(unit));
}
