import type { Warning } from "@flotilla/client";
import { harmless, type Pins } from "@flotilla/client/internal";
import { isSchedule } from "@flotilla/internal/compose";
import { repin, type UnitDefinition } from "@flotilla/units/internal";
import { keepsCrashing } from "../../../state/readiness.js";
import type { FeatureContext } from "../../feature.js";
import type { TagDigests } from "../../images/index.js";
import {
  changedServices,
  declarationOf,
  deployedGroups,
  deployedUnit,
  importServices,
  isOnDemand,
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
import type { ChosenRevision } from "./choose-revision.js";
import { declaredService } from "./declared-service.js";
import { editedMountWarnings } from "./edited-mounts.js";
import { refuseMissing } from "./missing-parts.js";
import { withPresentInstances } from "./scaled-instances.js";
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
  /** It undoes an atomic `up`, and so deploys only the `attempted` services. */
  readonly undoesAtomicUp?: boolean;
  /** The services that stay as that deployment has left them, with their tags. */
  readonly keeps?: readonly string[];
}

type Project = Pick<ProjectState, "project" | "units">;

/** Reads a revision as the `up` of its declaration. Throws NodeError if it cannot be restored. */
export function rollbackTarget(
  state: Project,
  revision: ChosenRevision,
  scope: RollbackScope,
  options: RollbackOptions,
): Target & { readonly images: TagDigests } {
  const { project, units } = state;
  const { revision: restores } = revision;
  const deployed = deployedGroups(project, options);
  const groups = withPresentInstances(revision.groups, deployed);
  const spec = specOf(project, revision, options);
  const kept = exceptInSharedPods(scope.keeps ?? [], spec).map(({ service }) => service);
  const restored = groups.filter(({ service }) => !kept.includes(service));
  const images = tagsIn(restored.map(({ definition }) => definition));

  // An unselected service is not started. It is skipped too, unless its pod has a selected one.
  const inactive = leftAlone(state, revision, scope, options);
  const finished = finishedServices(spec.services, groups, deployed, units);
  const unselected = scope.data ? [] : [...inactive, ...finished];
  const skipped = exceptInSharedPods(unselected, spec).map(({ service }) => service);

  const differing = changedServices(deployed, groups);
  const changed = differing.filter((service) => !skipped.includes(service));
  const notRestored = differing.filter((service) => skipped.includes(service));
  const warnings = isUndo(scope) ? [] : notRestored.map(inactiveWarning);
  warnings.push(...editedMountWarnings(groups, deployed));
  if (changed.length === 0 && revision.ifUnchanged) warnings.push(revision.ifUnchanged);

  const selected = spec.services.filter(({ service }) => !unselected.includes(service));
  const hasStopped = selected.some((service) => isStopped(service, units));
  // As an `up` does, it waits for a service that keeps crashing, and so reports no false success.
  const hasCrashing = !isUndo(scope) && selected.some((service) => isCrashing(service, units));
  if (changed.length === 0 && !hasStopped && !hasCrashing && !scope.data) {
    return { services: [], restores, images, warnings };
  }

  const touched = groups.filter(({ service }) => scope.data || changed.includes(service));
  refuseMissing(project, revision, touched, scope.data === true, options);

  const settings = settingsOf(spec).services;
  const idleUnits = exceptInSharedPods(inactive, spec).map(deployedUnit);
  const restore = (stored: UnitGroup): RestoredService => {
    const group = withPresentCount(stored, deployed, options);
    const isIdle = idleUnits.includes(group.name);
    return {
      ...declaredService(group, groups, settings, options.view),
      definition: repinned(group.definition, options),
      isRestored: true,
      ...(scope.data && { desired: storedStates(group, groups, isIdle) }),
    };
  };
  const services = groups.filter(({ name, service }) => !isSchedule(name, service)).map(restore);

  // The planner removes only those of these that are not among `services`.
  const remove = deployed
    .map(({ service }) => service)
    .filter((service) => !skipped.includes(service))
    .filter((service) => !scope.undoesAtomicUp || scope.attempted?.includes(service));
  // With data, the checkpoint knows which containers ran.
  const stopped = scope.isUnattended && !scope.data ? stoppedContainers(units) : [];
  return {
    services,
    remove,
    unselected,
    bystanders: inactive,
    stopped,
    restores,
    images,
    warnings,
    ...(scope.isUnattended && { isUnattended: true }),
  };
}

function isCrashing({ service }: { readonly service: string }, units: Project["units"]): boolean {
  return units
    .filter((unit) => unit.service === service && unit.desired === "launched")
    .some(({ containers }) => containers.some(({ state }) => keepsCrashing(state)));
}

/** Lists the stopped containers, except those that the failed update has stopped. */
function stoppedContainers(units: Project["units"]): string[] {
  return units
    .filter(({ role, desired }) => role === "container" && desired === "loaded")
    .filter(
      ({ containers }) =>
        !containers.some(({ run }) => run.type === "stopped" && run.by === "update"),
    )
    .map(({ name }) => name);
}

/** Tells whether the cluster itself undoes one deployment. */
function isUndo({ isUnattended, undoesAtomicUp }: RollbackScope): boolean {
  return isUnattended === true || undoesAtomicUp === true;
}

function inactiveWarning(service: string): Warning {
  return harmless(`warning: ${service} is not restored, because its profile is not active`);
}

/** Returns the services of a revision that its rollback neither changes nor starts. */
export function leftAlone(
  { project, units }: Project,
  revision: StoredRevision,
  scope: RollbackScope,
  options: RollbackOptions,
): string[] {
  const { services } = specOf(project, revision, options);
  const { profiles = [], attempted = [] } = scope;
  if (isUndo(scope))
    return services.flatMap(({ service }) => (attempted.includes(service) ? [] : service));
  const unchanged = unchangedServices(services, revision.groups, deployedGroups(project, options));
  return inactiveServices(services, { units, profiles, attempted }, unchanged);
}

/** Returns a revision's declaration. Profiles and settings that it lacks are the present ones. */
function specOf(
  project: string,
  { spec, groups }: StoredRevision,
  options: RollbackOptions,
): ProjectSpec {
  const { applied } = declarationOf(project, options);
  const present = new Map(applied.services.map((declared) => [declared.service, declared]));
  const stored = spec?.services ?? importServices(project, groups).map((imported) => imported.spec);
  const services = stored.map((declared) => {
    const { profiles, settings } = present.get(declared.service) ?? {};
    return { ...(profiles && { profiles }), ...(!spec && settings && { settings }), ...declared };
  });
  return { ...(spec ?? applied), services };
}

/** Returns the named services, except those that share a pod with one that is not named. */
function exceptInSharedPods(
  names: readonly string[],
  { services }: ProjectSpec,
): ProjectSpec["services"] {
  const needed = services.filter(({ service }) => !names.includes(service)).map(deployedUnit);
  return services.filter((declared) => !needed.includes(deployedUnit(declared)));
}

/** Tells whether an `up` would start a service or its schedule. */
function isStopped(
  { service, kind, unit, settings }: ServiceSpec,
  units: Project["units"],
): boolean {
  if (isOnDemand(service, settings)) return false;
  const own = units.filter((unit) => unit.service === service);
  return kind === "scheduled" || isTimer(unit)
    ? own.some(({ role, desired }) => role === "timer" && desired !== "launched")
    : own.some((unit) => unit.role === "container" && isDown(unit));
}

/** Gives a group its present replicas if it is autoscaled now, or was in the revision. */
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
  const timer = groups.find((group) => group.service === service && isTimer(group.name));
  const states = Object.entries({ ...units, ...timer?.units });
  return Object.fromEntries(
    states.map(([name, state]) => [name, isIdle && state === "launched" ? "loaded" : state]),
  );
}

/**
 * Pins each secret and config file of a definition to its current version. That changes only external
 * ones, because Compose gives each value of its own a new name.
 */
function repinned(definition: UnitDefinition, { view }: RollbackOptions): UnitDefinition {
  const pins: Pins = Object.fromEntries(
    Object.entries(definition.pins).map(([reference, version]) => [
      reference,
      currentVersion(view, reference) ?? version,
    ]),
  );
  return repin(definition, pins);
}
