import { type Pins, splitPins, withPins } from "@flotilla/client";
import type { FeatureContext } from "../../feature.js";
import type { TagDigests } from "../../images/index.js";
import {
  changedServices,
  declarationOf,
  deployedGroups,
  deployedUnit,
  importServices,
  type ProjectSpec,
  type Projects,
  type ServiceSpec,
  type StoredRevision,
  settingsOf,
  type UnitGroup,
} from "../../projects/index.js";
import { currentVersion } from "../../secrets/index.js";
import { isTimer } from "../plan/names.js";
import { tagsIn } from "../plan/pinned-tags.js";
import type { Target } from "../plan/plan-up.js";
import { isDown, type ProjectState } from "../plan/project-state.js";
import type { RestoredService } from "../plan/wanted.js";
import { declaredService } from "./declared-service.js";
import { refuseMissing } from "./missing-parts.js";
import {
  finishedServices,
  inactiveServices,
  type Selector,
  unchangedServices,
} from "./selection.js";

/** The parts of the daemon that {@link rollbackTarget} uses. */
export interface RollbackOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership"> {}

/** What a rollback is to deploy of a revision. */
export interface RollbackScope extends Partial<Omit<Selector, "units">> {
  /** It restores all services with their data, and creates the project's own volumes if they are missing. */
  readonly data?: boolean;
  /** It undoes an automatic update, and so deploys only the `attempted` services. */
  readonly isUnattended?: boolean;
}

type Project = Pick<ProjectState, "project" | "units">;

/** Reads a revision as the `up` of its declaration. Throws NodeError if it cannot be restored. */
export function rollbackTarget(
  state: Project,
  revision: StoredRevision,
  scope: RollbackScope,
  options: RollbackOptions,
): Target & { readonly images: TagDigests } {
  const { project, units } = state;
  const { groups, revision: restores } = revision;
  const deployed = deployedGroups(project, options);
  const spec = specOf(project, revision, options);
  const inactive = leftAlone(state, revision, scope, options);
  const unselected = scope.data
    ? []
    : [...inactive, ...finishedServices(spec.services, groups, deployed, units)];
  const differing = changedServices(deployed, groups);
  const skipped = withoutPodMates(unselected, spec).map(({ service }) => service);
  const changed = differing.filter((service) => !skipped.includes(service));
  const images = tagsIn(groups.map(({ content }) => content));
  const warnings = (scope.isUnattended ? [] : differing)
    .filter((service) => skipped.includes(service))
    .map((service) => `warning: ${service} is not restored, because its profile is not active`);
  const hasDown = spec.services.some(
    (one) => !unselected.includes(one.service) && isStopped(one, units),
  );
  if (changed.length === 0 && !hasDown && !scope.data)
    return { services: [], restores, images, warnings };
  const touched = groups.filter(({ service }) => scope.data || changed.includes(service));
  refuseMissing(project, revision, touched, scope.data === true, options);
  const settings = settingsOf(spec).services;
  const idle = withoutPodMates(inactive, spec).map(deployedUnit);
  const services = groups
    .filter(({ name }) => !isTimer(name))
    .map((group): RestoredService => {
      const own = withPresentCount(group, deployed, options);
      const wanted = declaredService(own, groups, settings, options.view);
      const desired = scope.data && { desired: storedStates(own, groups, idle.includes(own.name)) };
      return { ...wanted, content: repinned(group.content, options), isRestored: true, ...desired };
    });
  const remove = deployed
    .map(({ service }) => service)
    .filter((service) => !skipped.includes(service));
  return { services, remove, unselected, restores, images, warnings };
}

/** Returns the services of a revision that its rollback neither changes nor starts. */
export function leftAlone(
  { project, units }: Project,
  revision: StoredRevision,
  { profiles = [], attempted = [], isUnattended }: RollbackScope,
  options: RollbackOptions,
): string[] {
  const { services } = specOf(project, revision, options);
  if (isUnattended)
    return services.flatMap(({ service }) => (attempted.includes(service) ? [] : service));
  const unchanged = unchangedServices(services, revision.groups, deployedGroups(project, options));
  return inactiveServices(services, { units, profiles, attempted }, unchanged);
}

/** An earlier release has stored neither profiles nor settings. Its services get their present ones. */
function specOf(
  project: string,
  { spec, groups }: StoredRevision,
  options: RollbackOptions,
): ProjectSpec {
  const { applied } = declarationOf(project, options);
  const present = new Map(applied.services.map((one) => [one.service, one]));
  const stored = spec?.services ?? importServices(project, groups).map((one) => one.spec);
  const services = stored.map((one) => {
    const { profiles, settings } = present.get(one.service) ?? {};
    return { ...(profiles && { profiles }), ...(!spec && settings && { settings }), ...one };
  });
  return { ...(spec ?? applied), services };
}

/** Returns those of the named services whose pod, if they have one, has no others. */
function withoutPodMates(
  names: readonly string[],
  { services }: ProjectSpec,
): ProjectSpec["services"] {
  const needed = services.filter(({ service }) => !names.includes(service)).map(deployedUnit);
  return services.filter((one) => !needed.includes(deployedUnit(one)));
}

/** Tells whether an `up` would start a service or its schedule. */
function isStopped({ service, kind }: ServiceSpec, units: Project["units"]): boolean {
  const own = units.filter((one) => one.service === service);
  return kind === "scheduled"
    ? own.some(({ role, desired }) => role === "timer" && desired !== "launched")
    : own.some((one) => one.role === "container" && isDown(one));
}

/** The count that an autoscaler once chose is not restored, even if its policy is gone. */
function withPresentCount(
  group: UnitGroup,
  deployed: readonly UnitGroup[],
  { view }: RollbackOptions,
): UnitGroup {
  const current = deployed.find(({ name }) => name === group.name);
  const isAutoscaled = group.isAutoscaled || view.records.autoscaler.get(group.name)?.value.policy;
  return isAutoscaled && current ? { ...group, units: current.units } : group;
}

/** Returns the desired states that apply unless a checkpoint knows which containers ran with its data. */
function storedStates(
  { service, units }: UnitGroup,
  groups: readonly UnitGroup[],
  isIdle: boolean,
): UnitGroup["units"] {
  const timer = groups.find((one) => one.service === service && isTimer(one.name));
  const states = Object.entries({ ...units, ...timer?.units });
  return Object.fromEntries(
    states.map(([name, state]) => [name, isIdle && state === "launched" ? "loaded" : state]),
  );
}

/** Compose gives each value of its secrets a new name. An external secret keeps its current value. */
function repinned(content: string, { view }: RollbackOptions): string {
  const pins: Pins = Object.fromEntries(
    Object.entries(splitPins(content).pins).map(([reference, version]) => [
      reference,
      currentVersion(view, reference) ?? version,
    ]),
  );
  return withPins(content, pins);
}
