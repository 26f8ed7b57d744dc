/** Prepares the automatic revert of an `up` for the paths that are in place. */

import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { isUploadOf } from "@flotilla/internal/node";
import type { ContainerVolume } from "@flotilla/units";
import { renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { isConfinedDefinition } from "../../../state/units/definitions.js";
import { overridesOf } from "../../local-paths/index.js";
import {
  declarationAfter,
  importServices,
  type Reading,
  type Statement,
} from "../../projects/index.js";
import { linkOf } from "../../volumes/index.js";
import { templateOf } from "../plan/names.js";
import type { Program, Step, Task } from "../plan/program.js";
import type { ProjectUnit } from "../plan/project-reader.js";
import type { ProjectState } from "../plan/project-state.js";
import { keepInPlace, type PathInPlace, pathsInPlace } from "./keep-in-place.js";
import { missingPaths, type PathOptions, volumeMountsOf } from "./missing-paths.js";

/** A planned `up`. */
interface PlannedUp {
  readonly program: Program;
  readonly state: ProjectState;
  readonly statement: Statement;
  /** Its caller is limited to the project, and so cannot link a path. */
  readonly isLimited: boolean;
}

/**
 * Makes the reverts of a program keep the paths that it puts in place. Warns of each revert that cannot do
 * that, or that would fail because a path is gone.
 */
export async function prepareReverts(
  { program, state, statement, isLimited }: PlannedUp,
  reading: Reading,
  options: PathOptions,
): Promise<Program> {
  const replaced = revertibleUnits(program, state);
  if (replaced.length === 0) return program;

  // The client links new paths after the plan is accepted, and before it runs.
  const definitions = Object.values(program.files);
  const written = definitions.map((definition) => ({ definition }));
  const next = declarationAfter(statement, importServices(state.project, written), reading);
  const paths = pathsInPlace(next, (volume, { local }) =>
    local && !isLimited
      ? local.treatment === "in-place"
      : linkOf(options.view, volume) !== undefined,
  );
  const newMounts = definitions.flatMap(volumeMountsOf);
  const staysMounted = ({ name, subpath }: ContainerVolume): boolean =>
    newMounts.some((mount) => mount.name === name && mount.subpath === subpath);

  const warnings: Warning[] = [];
  const adapted = new Map<string, UnitDefinition>();
  for (const unit of replaced) {
    const uploaded = await withoutOverridden(paths, unit, state, options);
    const { definition, outdated } = keepInPlace(state.project, unit.definition, uploaded);
    if (definition !== unit.definition) adapted.set(renderDefinition(unit.definition), definition);

    for (const path of outdated) {
      warnings.push(
        harmless(
          `warning: if its update fails, ${unit.service} returns to an old upload of ${path}`,
        ),
      );
    }
    for (const problem of await missingPaths(unit.definition, staysMounted, options)) {
      warnings.push(
        harmless(`warning: ${unit.service} cannot be rolled back if its update fails: ${problem}`),
      );
    }
  }

  const tasks = program.tasks.map((task) => revertingTo(adapted, task, replaced));
  const plan = { ...program.plan, warnings: [...program.plan.warnings, ...new Set(warnings)] };
  return { ...program, tasks, plan };
}

/** Returns one unit for each deployed file that a failure of the program may bring back. */
function revertibleUnits({ tasks }: Program, { units }: ProjectState): ProjectUnit[] {
  const steps = tasks.flatMap((task) => task.steps);
  const rolledOut = steps.flatMap((step) => (step.type === "rollout" ? step.unit : []));
  const putBack = tasks.flatMap(({ revert }) => Object.values(revert?.files ?? {}));
  const revertible = units.filter(
    ({ group, definition }) => rolledOut.includes(group) || putBack.includes(definition),
  );
  return [...new Map(revertible.map((unit) => [renderDefinition(unit.definition), unit])).values()];
}

/** Leaves out the paths that a unit already has in place through an override of 0.5.0, perhaps of another checkout. */
async function withoutOverridden(
  paths: readonly PathInPlace[],
  deployed: ProjectUnit,
  { project, units }: ProjectState,
  { view, isPathMissing }: PathOptions,
): Promise<PathInPlace[]> {
  const overridden = new Set<PathInPlace["shown"]>();
  for (const { name, pod = name, service, model, definition, target: machine } of units) {
    const isPart = templateOf(pod) === templateOf(deployed.name);
    if (!isPart || !model || !machine || isConfinedDefinition(definition)) continue;

    for (const { source, storedAs } of overridesOf(view, machine, { project, service }, model)) {
      const path = paths.find(({ shown }) => shown && isUploadOf(shown, storedAs));
      if (path && !(await isPathMissing({ machine, path: source }))) overridden.add(path.shown);
    }
  }
  return paths.filter(({ shown }) => !overridden.has(shown));
}

/** Makes a task revert to other files. `adapted` has them by the text of the deployed ones. */
function revertingTo(
  adapted: ReadonlyMap<string, UnitDefinition>,
  task: Task,
  replaced: readonly ProjectUnit[],
): Task {
  const steps = task.steps.map((step): Step => {
    if (step.type !== "rollout") return step;
    const entries = replaced.flatMap(({ group, hash, definition }) => {
      const standIn = group === step.unit && adapted.get(renderDefinition(definition));
      return standIn ? [[hash, renderDefinition(standIn)]] : [];
    });
    return entries.length === 0 ? step : { ...step, revertsTo: Object.fromEntries(entries) };
  });
  if (task.revert === undefined) return { ...task, steps };

  const files = Object.entries(task.revert.files).map(([key, definition]) => [
    key,
    adapted.get(renderDefinition(definition)) ?? definition,
  ]);
  return { ...task, steps, revert: { ...task.revert, files: Object.fromEntries(files) } };
}
