import type { DeploymentFailure } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { fileOf } from "../../../state/units/definitions.js";
import { instancesOf } from "../../../state/units/instances.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { destroyedUnits, type Program, type Step, type Task } from "../plan/program.js";
import type { TaskRecord } from "../records.js";
import { mayHaveRun } from "./may-have-run.js";
import { findNewerData, type Known, newerDataText, type Version } from "./newer-data.js";
import { findOpenedRoute, reopenHint } from "./opened-route.js";

/** Returns the failure of a task's revert if it would start an earlier image on newer data, or open a route. */
export function refuseRevert(
  project: string,
  { after, revert }: Task,
  { program, tasks }: { readonly program: Program; readonly tasks: readonly TaskRecord[] },
  known: Known,
): DeploymentFailure | undefined {
  if (revert === undefined) return undefined;
  const { view } = known;

  // A retired unit is only stopped so far, and starts again with the file that it has.
  const retired = destroyedUnits(program);
  const resumed = revert.steps
    .flatMap((step) => (step.type === "put" && step.desired === "launched" ? step.units : []))
    .filter((unit) => retired.includes(unit))
    .flatMap((unit) => {
      const file = view.units.get(unit)?.value;
      return file ? { unit, file } : [];
    });
  const rewritten = writtenBy(revert.steps, revert.files, view);
  const earlier = [
    ...rewritten,
    ...resumed.filter(({ unit }) => !rewritten.some((other) => other.unit === unit)),
  ];

  const opened = findOpenedRoute(earlier, known);
  if (opened) return { code: "rollout-failed", message: opened, hint: reopenHint(project) };
  if (revert.isForced) return undefined;

  const watched = after.map(({ task }) => ({
    steps: program.tasks[task]?.steps ?? [],
    taken: tasks[task]?.step ?? 0,
  }));
  const newer = watched.flatMap(({ steps }) => writtenBy(steps, program.files, view));
  const started = watched
    .flatMap(({ steps, taken }) => writtenBy(steps.slice(0, taken), program.files, view))
    .filter((version) => hasStarted(version, view));

  const newerData = findNewerData({ earlier, newer, started }, known);
  if (newerData === undefined) return undefined;
  return { code: "rollout-failed", message: newerDataText(newerData), hint: wayBackHint(project) };
}

/** Says how to continue after a failure that was not rolled back because of its data. */
export function wayBackHint(project: string): string {
  const rollback = `flotilla compose -p ${project} rollback`;
  return `to start the previous version on the data as it is now, run ${rollback}`;
}

/** Returns the files that steps give to units. */
function writtenBy(steps: readonly Step[], files: Program["files"], view: ClusterView): Version[] {
  const versions = (units: readonly string[], key: string | undefined): Version[] => {
    const definition = key === undefined ? undefined : files[key];
    if (definition === undefined) return [];
    const file = fileOf(definition);
    return units.filter((unit) => !unit.includes("@.")).map((unit) => ({ unit, file }));
  };
  return steps.flatMap((step) => {
    if (step.type === "put") return versions(step.units, step.file);
    if (step.type !== "rollout") return [];
    const { unit } = step;
    return versions(unit.includes("@.") ? instancesOf(unit, view) : [unit], unit);
  });
}

/** A unit that lacks the file has had it if its rollout was reverted, unless that failed before a start. */
function hasStarted(version: Version, view: ClusterView): boolean {
  const { hash } = version.file;
  if (view.units.get(version.unit)?.value.hash === hash) return mayHaveRun(version, view);

  const rollout = [...view.rollouts.values()].find(({ value }) => value.hash === hash)?.value;
  if (rollout?.failure?.untouched) return false;
  const hasFailedEarly = isOneOf(rollout?.failure?.cause ?? "", ["image", "unplaced"]);
  return !(hasFailedEarly && rollout?.units.length === 1);
}
