import type { ServicePlan, UpRequest } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { withContainers } from "../../../state/units/pods.js";
import { FORCED } from "./compare-service.js";
import { conditionsOf, isLive, type ProjectState } from "./project-state.js";
import { dependenciesOf, type Member, type Wanted } from "./wanted.js";

/** The options of an `up` or a rollback that apply to each of its services. */
export interface UpOptions extends Pick<UpRequest, "until" | "awaited" | "deadlineMs"> {
  /** The services that are deployed only because they share a pod with a selected one. They may stay down. */
  readonly inactive: readonly string[];
  /** No container starts, so none needs its dependencies. */
  readonly onlyRemoves?: boolean | undefined;
}

/** A service's plan, with the facts that its steps depend on. */
export interface ServiceChange {
  readonly wanted: Wanted;
  readonly plan: ServicePlan;
  /** Its containers are created, but not started. */
  readonly onlyCreates: boolean;
  /** No start of its containers is awaited, unless they must become ready. */
  readonly onlyLaunches: boolean;
  /** The time limit for a container to become healthy, in milliseconds. */
  readonly deadlineMs: number;
  /** It or one of its dependencies has a writable volume. */
  readonly hasData: boolean;
  /** A new container may be unhealthy until the deadline, because it may be migrating that data. */
  readonly patient: boolean;
  /** The services among its members that only have to start, and need not become ready. */
  readonly unawaited: readonly string[];
  /** See {@link UpOptions.inactive}. */
  readonly inactive: readonly string[];
  /** The containers that must not start with their pod: those that stay stopped, and inactive ones at rest. */
  readonly idle: readonly string[];
}

/**
 * Adds the facts to a service's plan. `services` are all that the deployment wants, and `earlier` has
 * the changes of the service's dependencies.
 */
export function serviceChange(
  { wanted, plan }: Pick<ServiceChange, "wanted" | "plan">,
  services: readonly Wanted[],
  options: UpOptions,
  state: ProjectState,
  earlier: readonly ServiceChange[],
): ServiceChange {
  const { inactive } = options;
  const hasData = reachesData(wanted, services, state);
  const mayMigrate = hasData && deploysNewVersion(plan) && !hasMigrationJob(wanted, earlier);
  const unawaited = wanted.members.filter((member) => !mustBecomeReady(member, services, options));
  return {
    wanted,
    plan,
    onlyCreates: options.until === "created",
    onlyLaunches: options.until === "launched",
    deadlineMs: options.deadlineMs ?? wanted.update.deadlineMs,
    hasData,
    patient: mayMigrate && wanted.update.strict !== true,
    unawaited: unawaited.map(({ service }) => service),
    inactive,
    idle: [...idleContainers(wanted, inactive, state), ...wanted.stopped],
  };
}

/** Tells whether a plan creates the service's containers from a new file. */
export function deploysNewVersion(plan: Pick<ServicePlan, "action" | "inPlace">): boolean {
  return isOneOf(plan.action, ["create", "replace", "update"]) && !plan.inPlace;
}

/** Returns the action that clients see. For them, a change in place is an update that replaces nothing. */
export function publicAction({ action, inPlace }: ServicePlan): ServicePlan["action"] {
  return inPlace && action !== "restart" ? "update" : action;
}

/** Tells whether a service, or one that it depends on, has a writable volume. */
export function reachesData(
  wanted: Wanted,
  services: readonly Wanted[],
  { units }: ProjectState,
): boolean {
  const needed = conditionsOf(wanted.model).map(({ unit }) => unit);
  const deployedDependencies = units.filter(({ group }) => needed.includes(group));
  const wantedDependencies = dependenciesOf(wanted.model, services);

  return [wanted, ...wantedDependencies, ...deployedDependencies]
    .flatMap(({ model }) => (model ? withContainers(model) : []))
    .flatMap(({ container }) => [...(container?.volumes ?? []), ...(container?.shares ?? [])])
    .some(({ readOnly }) => !readOnly);
}

/**
 * Tells whether a service starts only after a job has migrated its data. That job has the service's image,
 * or changes with it. Any other, such as one that sets a volume's owner, leaves the migration to the service.
 */
function hasMigrationJob(wanted: Wanted, earlier: readonly ServiceChange[]): boolean {
  const images = wanted.members.map(({ model }) => model.container?.image);
  const jobs = conditionsOf(wanted.model)
    .filter(({ state, optional }) => state === "completed" && !optional)
    .flatMap(({ unit }) => earlier.filter((change) => change.wanted.unit === unit));

  return jobs.some(({ wanted: job, plan, hasData }) => {
    const image = job.model.container?.image;
    const hasSameImage = image !== undefined && images.includes(image);
    const hasChanged = deploysNewVersion(plan) && !plan.changed.includes(FORCED);
    return hasData && (hasSameImage || hasChanged);
  });
}

/** Tells whether the request, or another service, waits for more than a member's start. */
export function mustBecomeReady(
  member: Member,
  services: readonly Wanted[],
  options: UpOptions,
): boolean {
  if (options.onlyRemoves) return false;
  const awaitsAll = !isOneOf(options.until, ["launched", "started"]);
  if (awaitsAll || options.awaited?.includes(member.service)) return true;

  const conditions = services.flatMap(({ model }) => conditionsOf(model));
  return conditions.some(({ unit, state }) => unit === member.unit && state !== "started");
}

function idleContainers(
  wanted: Wanted,
  inactive: readonly string[],
  state: ProjectState,
): string[] {
  return wanted.members
    .filter(({ service }) => inactive.includes(service))
    .flatMap(({ instances }) => instances)
    .filter((name) => !state.units.some((unit) => unit.name === name && isLive(unit)));
}
