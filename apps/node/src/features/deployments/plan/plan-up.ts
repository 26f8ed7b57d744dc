import type { UpRequest, Warning } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { readinessOf, unmeasuredMsOf } from "../../../state/readiness.js";
import { compareService } from "./compare-service.js";
import { describeChange, describeRegrouped } from "./describe-change.js";
import { isJob } from "./is-job.js";
import { withJobData } from "./job-data.js";
import { isTimer, namesOf } from "./names.js";
import { addRemovals, withPodContainers } from "./plan-removal.js";
import { keepingStopped, refuseLostPodMembers, selectWithPodMembers } from "./pod-members.js";
import { hookedService, NO_PRE_START, planPreStart } from "./pre-start.js";
import type { Program } from "./program.js";
import { ProgramBuilder } from "./program-builder.js";
import type { Container, ProjectUnit } from "./project-reader.js";
import { inDependencyOrder, type ProjectState } from "./project-state.js";
import { isBlockedByNoRecreate, Regrouping } from "./regrouping.js";
import type { UnattendedUp } from "./request.js";
import { findStoppedJobs } from "./required-jobs.js";
import { findDisabled, findEnabled, Retirement } from "./retirement.js";
import { withTakersFirst } from "./route-moves.js";
import { reachOf } from "./selection.js";
import {
  mustBecomeReady,
  publicAction,
  type ServiceChange,
  serviceChange,
  type UpOptions,
} from "./service-change.js";
import { ServiceTasks } from "./service-tasks.js";
import { StartOrder } from "./start-order.js";
import { findStranded } from "./stranded.js";
import {
  dependenciesOf,
  type Member,
  type RestoredService,
  readWanted,
  serviceNames,
  type Wanted,
} from "./wanted.js";

/** An `up`, or a rollback whose revision has been read. */
export interface Target extends Omit<UpRequest, "action" | "services"> {
  readonly services: readonly RestoredService[];
  /** The services that a rollback leaves as they are, unless it has to deploy their pod. */
  readonly unselected?: readonly string[];
  /** The services that a rollback with data restores only because it restores the whole project. */
  readonly bystanders?: readonly string[];
  /** The stopped containers that an update, or its rollback, does not start. */
  readonly stopped?: readonly string[];
  /** Present if it stands for an update. */
  readonly update?: UnattendedUp["update"];
  readonly isDerived?: UnattendedUp["isDerived"];
  readonly isEdit?: UnattendedUp["isEdit"];
  readonly onlyRemoves?: UnattendedUp["onlyRemoves"];
  readonly awaitsRemovals?: UnattendedUp["awaitsRemovals"];
  /** It is an automatic update, or the rollback of one. */
  readonly isUnattended?: boolean;
  /** The number of the revision that a rollback restores. */
  readonly restores?: number;
  readonly warnings?: readonly Warning[];
}

/**
 * Plans the change from the deployed services to the wanted ones. The program removes orphans and stops what
 * must no longer run. It then changes each service once its dependencies allow it, removes the retired
 * services, and finally deletes unused secrets and config files.
 */
export function planUp(target: Target, present: ProjectState): Program {
  const {
    unselected = [],
    inactive: leftAlone = unselected,
    remove = [],
    retire = [],
    restores,
  } = target;

  // Choose the services to deploy, in dependency order.
  const selected = selectWithPodMembers(readAll(target, present), unselected, present);
  const withStates = selected.map((wanted) => keepingStopped(wanted, leftAlone, present));
  const services = withJobData(withStates, target, present);
  const names = serviceNames(services);
  const inactive = [
    ...leftAlone,
    ...services.flatMap(({ onDemandMembers = [] }) => onDemandMembers),
  ];
  const order = new StartOrder(services, present, [...remove, ...retire]);

  // Find the units to destroy: those of services that join or leave a pod, and those of orphans.
  const regrouping = new Regrouping(services, present);
  regrouping.refuseUnplaceable();
  const regrouped = regrouping.oldUnits;
  const unitsOf = (leaving: readonly string[]): ProjectUnit[] =>
    findOrphans(leaving, names, present).filter((unit) => !regrouped.includes(unit));
  const orphans = unitsOf(remove);
  // Stored files enable and disable nothing.
  const disabled = target.isDerived ? [] : findDisabled(services, order, present);
  const enabled = target.isDerived ? [] : findEnabled(services, present);
  const retired = unitsOf(retire);

  // Find the `pre_start` hooks that are due.
  const options = { ...target, inactive };
  const hasHooks = target.until !== "created" && services.some(hookedService);
  const { due, interrupted } = hasHooks
    ? planPreStart(compareServices(services, options, present, [...orphans, ...regrouped]), present)
    : NO_PRE_START;
  const withHooks = services.map((wanted) =>
    due.includes(wanted.service) ? { ...wanted, rerun: true } : wanted,
  );

  // Decide what happens to each service.
  const ending = { retired, disabled, enabled, regrouped, interrupted };
  const retirement = new Retirement(ending, present);
  const state = retirement.stateAfterStop();
  const destroyedNames = namesOf([...orphans, ...regrouped]);
  const destroyed = state.units.filter(({ name }) => destroyedNames.includes(name));
  const changes = compareServices(withHooks, options, state, destroyed);
  const stranded = findStranded(changes, state);
  const strandedUnits = stranded.map(({ unit }) => unit);
  const stoppedJobs = target.isDerived ? [] : findStoppedJobs(services, state);

  // Add the removals first, because all later tasks wait for them.
  const builder = new ProgramBuilder(target);
  addRemovals(builder, orphans, state, names);
  describeRegrouped(builder, regrouped, names);
  const stopTask = retirement.addStop(builder);

  // Add the services, the ways back from a failure, and the cleanup.
  const tasks = new ServiceTasks(builder, regrouping, order, withoutUnits(state, destroyed));
  const ordered = withTakersFirst(changes, regrouping, order, state);
  for (const { change, takers } of ordered) {
    const isDisabled = namesOf(disabled).includes(change.wanted.unit);
    describeChange(builder, change, state, destroyed, isDisabled);
    tasks.add(change, strandedUnits, takers, stoppedJobs);
  }
  if (target.until !== "created") regrouping.addReverts(builder);
  const undoable = ordered
    .map(({ change }) => change)
    .filter(({ wanted }) => !regrouping.replaces(wanted));
  if (stopTask !== undefined) retirement.addReturn(builder, stopTask, undoable);
  addRemovals(builder, retired, present);
  const changesServices = builder.services.some(({ action }) => action !== "none");
  if (changesServices) builder.cleanUp();

  // A destroyed template frees its share of the project's limits.
  for (const { definition, role } of destroyed) {
    if (role === "template") builder.runs.push({ definition, instances: 0 });
  }

  const settled = !changesServices && changes.every((change) => isSettled(change, state));
  const reaches = reachOf([...orphans, ...retired]);
  const undone = stranded.map((each) => each.undone);
  const program = builder.build({
    settled,
    restores,
    warnings: target.warnings ?? [],
    ...(reaches.length > 0 && { reaches }),
    ...(undone.length > 0 && { undone }),
  });
  refuseLostPodMembers(program.plan.containers, names, target, state);
  return target.awaitsRemovals === false ? withoutRemovalWaits(program) : program;
}

function withoutRemovalWaits(program: Program): Program {
  const tasks = program.tasks.map((task) => ({
    ...task,
    steps: task.steps.filter((step) => step.type !== "await" || step.until !== "gone"),
  }));
  return { ...program, tasks };
}

/** Reads the wanted services, and sorts them so that each comes after those that it waits for. */
export function readAll(target: Target, state: ProjectState): Wanted[] {
  const given = target.services.map((service) => readWanted(service, state, target.stopped));

  const names = serviceNames(given);
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate !== undefined) {
    throw new NodeError("bad-request", `services: ${duplicate} occurs twice`);
  }

  const { inactive = [] } = target;
  const services = given.filter((wanted) => !isBlockedByNoRecreate(wanted, inactive, state));
  const regrouping = new Regrouping(services, state);
  return inDependencyOrder(services, (wanted) => [
    ...dependenciesOf(wanted.model, services),
    ...regrouping.prerequisitesOf(wanted),
  ]);
}

/** Returns the units of those of the services to `remove` that are not wanted. */
function findOrphans(
  remove: readonly string[],
  wantedNames: readonly string[],
  state: ProjectState,
): ProjectUnit[] {
  // A container in a pod is never destroyed alone. It goes with its pod, or with that pod's update.
  const units = state.units
    .filter(({ service }) => remove.includes(service) && !wantedNames.includes(service))
    .filter(({ pod, role }) => pod === undefined && role !== "one-off");
  return withPodContainers(units, state);
}

/** Compares each service with its remaining units. A restart spreads to the dependants that ask for it. */
function compareServices(
  services: readonly Wanted[],
  options: UpOptions,
  state: ProjectState,
  destroyed: readonly ProjectUnit[],
): ServiceChange[] {
  const remaining = withoutUnits(state, destroyed);
  const restarted: string[] = [];
  const changes: ServiceChange[] = [];

  for (const wanted of services) {
    const { restartsAfter = [] } = wanted;
    const members = serviceNames([wanted]);
    const plan = compareService(wanted, remaining, {
      restart: restartsAfter.some((dependency) => restarted.includes(dependency)),
      isRegrouped: destroyed.some(({ service }) => members.includes(service)),
      inactive: options.inactive,
      isUnawaited: !wanted.members.some((member) => mustBecomeReady(member, services, options)),
    });

    if (isOneOf(plan.action, ["update", "replace", "restart"])) restarted.push(...members);
    changes.push(serviceChange({ wanted, plan }, services, options, state, changes));
  }
  return changes;
}

function withoutUnits(state: ProjectState, units: readonly ProjectUnit[]): ProjectState {
  return { ...state, units: state.units.filter((unit) => !units.includes(unit)) };
}

/** Tells whether a service has nothing to change and nothing to wait for. */
function isSettled(change: ServiceChange, { units }: ProjectState): boolean {
  const { wanted, plan, onlyCreates, inactive, unawaited } = change;
  if (publicAction(plan) !== "none") return false;
  if (onlyCreates || wanted.onDemand || isTimer(wanted.timer?.unit ?? wanted.unit)) return true;

  const activeMembers = wanted.members.filter(({ service }) => !inactive.includes(service));
  for (const member of activeMembers) {
    const isDone = (container: Container): boolean =>
      isStable(container, member) || (unawaited.includes(member.service) && isStarted(container));
    for (const instance of member.instances) {
      const unit = units.find(({ name }) => name === instance);
      if (!unit?.containers.every(isDone)) return false;
    }
  }
  return true;
}

/** Tells whether a container's program runs, whatever its health. */
function isStarted({ status, state }: Container): boolean {
  return isOneOf(status, ["starting", "running", "unhealthy"]) && state?.active === "active";
}

/** Tells whether a container is ready, and can be expected to stay so. */
function isStable({ status, state }: Container, member: Member): boolean {
  if (status === "completed") return true;
  const isCurrent = status === "running" || status === "healthy";
  if (isJob(member) || !isCurrent || readinessOf(state) !== "stable") return false;
  return state !== undefined && unmeasuredMsOf(state, true) === 0;
}
