// A job is complete for the files and the data that it ran on. They are recorded with its result.
import type { JobInputs } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import { conditionsOf, namesOf } from "../ordering/start-conditions.js";
import { modelOf } from "../placement/ties.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { launchOf } from "./launch.js";
import { type Run, recordedRunOf } from "./run-record.js";
import { completionOps, type RunStore } from "./write-run.js";

/**
 * Returns a job and the containers that it waits for, directly or not. It may change their data over the
 * network. `named` returns the containers that a start condition refers to.
 */
export function reachOf(
  job: UnitModel,
  named: (unit: string) => readonly UnitModel[],
): UnitModel[] {
  const reach = new Set([job]);
  // The loop also visits the containers that it adds.
  for (const model of reach) {
    for (const other of conditionsOf(model).flatMap(({ unit }) => named(unit))) reach.add(other);
  }
  return [...reach];
}

/** Returns the write that adds to the inputs of a completed job. */
export function inputsOps({ view, keys }: RunStore, job: string, added: JobInputs): RequestOp[] {
  const run = recordedRunOf(view, job);
  return run ? completionOps(keys, job, withInputs(run, added)) : [];
}

/** Returns a run with more inputs. */
export function withInputs(run: Run, added: JobInputs): Run {
  return { ...run, inputs: { ...run.inputs, ...added } };
}

/** Returns the completed jobs of projects that can have changed the data of these units. Scheduled ones do not count. */
export function jobsOnDataOf(
  units: readonly string[],
  { view, models }: { readonly view: ClusterView; readonly models: UnitModels },
): { readonly unit: string; readonly project: string; readonly service: string }[] {
  const named = (unit: string): UnitModel[] =>
    namesOf(unit, view).flatMap((name) => modelOf(name, view, models) ?? []);
  return [...view.units].flatMap(([unit, { value: file }]) => {
    const run = launchOf(view, unit) ? recordedRunOf(view, unit) : undefined;
    if (run?.outcome?.as !== "job" || run.once) return [];
    const { model, compose } = models.get(unit, file);
    if (!model || !compose) return [];
    const isAffected = reachOf(model, named).some(({ name }) => units.includes(name.name));
    return isAffected ? { unit, project: compose.project, service: compose.service } : [];
  });
}
