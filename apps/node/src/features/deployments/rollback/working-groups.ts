import { isOneOf } from "@flotilla/internal";
import { isActive } from "../../../state/rollouts/rollout-history.js";
import type { FeatureContext } from "../../feature.js";
import { deployedGroups, type Projects, type UnitGroup, versionOf } from "../../projects/index.js";
import type { Container, ProjectReader, ProjectUnit } from "../plan/project-reader.js";
import { STABLE_MS } from "../plan/readiness.js";

/** The parts of the daemon that {@link workingGroups} uses. */
export interface WorkingGroupsOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership"> {
  readonly reader: ProjectReader;
}

/**
 * Returns the deployed services whose version works: no rollout is in progress, and all launched
 * containers have that version and are ready. `nowMs` is in milliseconds since the epoch. `ready`
 * names the containers that a deployment has just found ready.
 */
export function workingGroups(
  project: string,
  options: WorkingGroupsOptions,
  nowMs: number,
  ready: readonly string[] = [],
): UnitGroup[] {
  const { view, reader } = options;
  const all = reader.units(project);
  const isReady = ({ name, containers }: ProjectUnit): boolean =>
    ready.includes(name) || containers.every((container) => isUp(container, nowMs));

  return deployedGroups(project, options).filter(({ name, content, units }) => {
    const rollout = view.rollouts.get(name)?.value;
    if (rollout !== undefined && isActive(rollout)) return false;

    const instances = all.filter((unit) => Object.hasOwn(units, unit.name));
    const launched = all.filter(
      (unit) =>
        unit.role === "container" &&
        unit.desired === "launched" &&
        Object.hasOwn(units, unit.pod ?? unit.name),
    );
    const version = versionOf(content);
    const isCurrent = instances.every((unit) => versionOf(unit.content) === version);
    return isCurrent && launched.length > 0 && launched.every(isReady);
  });
}

/**
 * Tells whether a container works. After a restart or without a health check its state must have
 * lasted, because one that keeps crashing also looks healthy, running or exited for a moment.
 */
function isUp(container: Container, nowMs: number): boolean {
  const { status, state } = container;
  if (status === "completed") return true;
  if (!isOneOf(status, ["healthy", "running", "exited"])) return false;

  const lastedMs = nowMs - (state?.changedAt ?? 0);
  if (state?.restarts) return lastedMs >= (state.crashes?.settleMs ?? 10_000);
  return status === "healthy" || lastedMs >= STABLE_MS;
}
