import type { LifecycleRequest } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { hasLiveContainer, hookedService } from "./pre-start.js";
import type { PlannedRun } from "./program.js";
import type { ProjectUnit } from "./project-reader.js";
import {
  conditionsOf,
  isCompleted,
  isDeployedOnDemand,
  type ProjectState,
  serviceNamed,
  servicesBefore,
} from "./project-state.js";
import { followersOf, isSelected, refuseUnknown } from "./selection.js";

/** A deployed service, as a `start`, `stop` or `restart` sees it. */
export interface Service {
  readonly name: string;
  readonly containers: readonly ProjectUnit[];
  readonly timer: ProjectUnit | undefined;
  /** The request names it, or some of its containers. */
  readonly isNamed: boolean;
  /** It is a `pre_start` hook of a service that has no running container. */
  readonly isDueHook: boolean;
  /** Its start lasts until it is healthy or has completed. */
  readonly isAwaited: boolean;
  /** The request names containers, as `docker restart` does, which returns once they have started. */
  readonly isBrief: boolean;
  /** The services that it waits for. */
  readonly needs: Service[];
  /** `resume` if it has run under another engine, and `direct` if the command leaves its dependencies out. */
  readonly cause?: PlannedRun["cause"];
}

/** Returns the selected services. `start` adds their dependencies, and `restart` those that follow them. */
export function selectServices(request: LifecycleRequest, state: ProjectState): Set<Service> {
  const { action, scope, services: named = [] } = request;
  refuseUnknown(request, state);
  const followers = action === "restart" ? followersOf(request, state) : [];
  const chosen = new Set(
    servicesOf(request, state).filter(
      ({ name }) => isSelected(request, name) || followers.includes(name),
    ),
  );
  if (action !== "start") return chosen;

  const absent = named.find((name) => ![...chosen].some((service) => service.name === name));
  const isEmpty = chosen.size + oneOffsOf(request, state).length === 0;
  if (scope !== undefined && (absent !== undefined || isEmpty)) {
    const subject = absent === undefined ? `project ${state.project}` : `service ${absent}`;
    throw new NodeError("not-found", `${subject} has no container to start`, {
      hint: "flotilla compose up creates and starts it",
    });
  }

  // The loop also visits the services that it adds.
  for (const { needs } of chosen) for (const other of needs) chosen.add(other);
  return chosen;
}

/** Groups a project's units into services. If the request names units, only those count. */
function servicesOf(request: LifecycleRequest, state: ProjectState): Service[] {
  const units = state.units
    .filter(({ name, role }) => role !== "one-off" && (request.units?.includes(name) ?? true))
    .filter((unit) => !staysIdle(unit, request, state));
  const resumes = request.action === "start" && request.resume !== undefined;
  const services = [...new Set(units.map(({ service }) => service))].map((name): Service => {
    const own = units.filter(({ service }) => service === name);
    const isAlone = request.units !== undefined || isRestartedAlone(own, request, state);
    const isListed = request.services?.includes(name) === true;
    const isDirect = isAlone && !awaitsUnfinishedJob(own, state);
    return {
      name,
      containers: own.filter(({ role }) => role === "container"),
      timer: own.find(({ role }) => role === "timer"),
      isNamed: request.units !== undefined || (isListed && request.asDependencies === undefined),
      isDueHook: !resumes && own.some((unit) => isDueHook(unit, state)),
      isAwaited: request.asDependencies?.awaited.includes(name) === true,
      isBrief: request.units !== undefined,
      needs: [],
      cause: resumes ? "resume" : isDirect ? "direct" : undefined,
    };
  });

  for (const { name, containers, timer, needs } of services) {
    const named = servicesBefore((containers[0] ?? timer)?.model, state);
    needs.push(...services.filter((other) => other.name !== name && named.includes(other.name)));
  }
  return services;
}

function isDueHook(unit: ProjectUnit, state: ProjectState): boolean {
  const service = hookedService(unit);
  return service !== undefined && !hasLiveContainer(service, state);
}

/**
 * Tells whether a `start` or `restart` leaves a unit on demand alone, because it does not name it. As under
 * Docker Compose, a `restart` also repeats no `pre_start` hook.
 */
function staysIdle(unit: ProjectUnit, request: LifecycleRequest, state: ProjectState): boolean {
  const isNamed = request.units !== undefined || request.services?.includes(unit.service);
  if (request.action === "stop" || isNamed) return false;
  const isCompletedHook = hookedService(unit) !== undefined && isCompleted(unit);
  return isDeployedOnDemand(unit, state) || (request.action === "restart" && isCompletedHook);
}

/** Tells whether a `restart` leaves out a dependency of the service that has these units. */
function isRestartedAlone(
  units: readonly ProjectUnit[],
  request: LifecycleRequest,
  state: ProjectState,
): boolean {
  if (request.action !== "restart") return false;
  const container = units.find(({ role }) => role === "container");
  return conditionsOf(container?.model).some(({ unit }) => {
    const dependency = serviceNamed(unit, state);
    return dependency === undefined || !isSelected(request, dependency);
  });
}

/** Returns the selected one-off containers. Only `stop` selects them without their names. */
export function oneOffsOf(request: LifecycleRequest, { units }: ProjectState): ProjectUnit[] {
  return units.filter(
    ({ name, role, service }) =>
      role === "one-off" &&
      isSelected(request, service) &&
      (request.units?.includes(name) ?? request.action === "stop"),
  );
}

/** A service must not run on data whose migration has failed, or is still in progress. */
function awaitsUnfinishedJob(own: readonly ProjectUnit[], state: ProjectState): boolean {
  const jobs = own
    .flatMap(({ model }) => conditionsOf(model))
    .filter((condition) => condition.state === "completed" && !condition.optional)
    .map(({ unit }) => serviceNamed(unit, state));
  return state.units.some(
    (unit) => unit.role === "container" && jobs.includes(unit.service) && !isCompleted(unit),
  );
}
