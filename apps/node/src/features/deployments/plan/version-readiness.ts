import { isOneOf } from "@flotilla/internal";
import { failureCauseOf, isRecovering, readinessOf } from "../../../state/readiness.js";
import { isActive } from "../../../state/rollouts/rollout-history.js";
import { recentCrashesOf } from "../../../state/runs/recent-crashes.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type UnitGroup, versionOf } from "../../projects/index.js";
import type { Container, ProjectUnit } from "./project-reader.js";

/** The other causes, such as an image that cannot be pulled, say nothing about the program. */
const PROGRAM_FAILURES = ["failed", "unhealthy", "crash-loop"] as const;

/**
 * Combines the readiness of the containers that have a deployed version. It is `failed` if any has
 * failed, `crashed` if any has yet to recover from an exit, and `stable` if all launched replicas
 * have that version, and are stable or have completed.
 * `units` are those of the project. `awaited` names the ones that a deployment has found ready.
 */
export function readinessOfVersion(
  group: UnitGroup,
  units: readonly ProjectUnit[],
  view: ClusterView,
  awaited: ReadonlySet<string> = new Set(),
): "stable" | "crashed" | "failed" | "none" {
  const version = versionOf(group.definition);
  const instances = units.filter(({ name }) => Object.hasOwn(group.units, name));
  const updated = instances.filter(({ definition }) => versionOf(definition) === version);
  const launched = units.filter(
    ({ name, pod = name, role, desired }) =>
      role === "container" && desired === "launched" && updated.some((unit) => unit.name === pod),
  );
  if (launched.some((unit) => hasFailed(unit, view))) return "failed";
  if (launched.some((unit) => !awaited.has(unit.name) && hasCrashed(unit))) return "crashed";

  const rollout = view.rollouts.get(group.name)?.value;
  const isRollingOut = updated.length < instances.length || (rollout && isActive(rollout));
  if (isRollingOut || launched.length === 0) return "none";
  return launched.every((unit) => awaited.has(unit.name) || isStable(unit)) ? "stable" : "none";
}

/** Returns those of a project's deployed versions that are stable, by {@link readinessOfVersion}. */
export function stableVersions(
  groups: readonly UnitGroup[],
  units: readonly ProjectUnit[],
  view: ClusterView,
  awaited?: ReadonlySet<string>,
): UnitGroup[] {
  return groups.filter((group) => readinessOfVersion(group, units, view, awaited) === "stable");
}

/** The crashes that `doctor` reports count too, or a quick fix could replace the version unnoticed. */
function hasFailed(unit: ProjectUnit, view: ClusterView): boolean {
  return upToDateContainers(unit).some(({ state }) => {
    if (state === undefined || readinessOf(state) === "stable") return false;
    // The loss of its machine says nothing about the program.
    if (state.run?.exit?.interrupted) return false;
    const hasCrashes = recentCrashesOf(view, unit.name, state) !== undefined;
    return hasCrashes || isOneOf(failureCauseOf(state), PROGRAM_FAILURES);
  });
}

function hasCrashed(unit: ProjectUnit): boolean {
  return upToDateContainers(unit).some(({ state }) => isRecovering(state));
}

function isStable(unit: ProjectUnit): boolean {
  const stable = upToDateContainers(unit).filter(({ state }) =>
    isOneOf(readinessOf(state), ["stable", "completed"]),
  );
  return stable.length === unit.containers.length;
}

/** A machine reports on the previous file until it has loaded the present one. */
function upToDateContainers({ containers, hash }: ProjectUnit): Container[] {
  return containers.filter(({ state }) => state?.hash === hash);
}
