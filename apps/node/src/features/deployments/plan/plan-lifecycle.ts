import type { LifecycleRequest, ServicePlan } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { HOOK_DEADLINE_MS, hasPostStart } from "./hooks.js";
import { templateOf } from "./names.js";
import type { Gate, Program, Step } from "./program.js";
import { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import {
  conditionsOf,
  DEFAULT_UPDATE,
  hasStatus,
  inDependencyOrder,
  isAtRest,
  isCompleted,
  isDown,
  isStoppable,
  type ProjectState,
  serviceNamed,
} from "./project-state.js";
import { followersOf, isSelected, omittedWarnings, reachOf, refuseUnknown } from "./selection.js";

/** A deployed service. */
interface Service {
  readonly name: string;
  readonly containers: readonly ProjectUnit[];
  readonly timer: ProjectUnit | undefined;
  readonly isNamed: boolean;
  /** The services that it waits for. */
  readonly needs: Service[];
  /** The service without which it cannot start, if that is stopped and the request starts no dependency. */
  readonly lacks: string | undefined;
}

const namesOf = (units: readonly ProjectUnit[]): string[] => units.map(({ name }) => name);

/** Plans `start`, `stop` or `restart`. No unit file changes. */
export function planLifecycle(request: LifecycleRequest, state: ProjectState): Program {
  const { action } = request;
  const builder = new ProgramBuilder(request);
  const chosen = choose(request, state);
  const dependants = (service: Service): Service[] =>
    [...chosen].filter(({ needs }) => needs.includes(service));
  const earlier = action === "stop" ? dependants : ({ needs }: Service): Service[] => needs;
  const oneOffs = oneOffsOf(request, state);
  for (const unit of oneOffs) addOneOff(builder, action, unit, state);
  const first = builder.afterAll();
  // A service without a task passes its own gates on.
  const gates = new Map<Service, readonly Gate[]>();
  for (const service of inDependencyOrder([...chosen], earlier)) {
    const { name, containers } = service;
    const after = [...new Set([...first, ...earlier(service).flatMap((o) => gates.get(o) ?? [])])];
    const steps =
      action === "stop"
        ? stopSteps(builder, service)
        : action === "start"
          ? startSteps(builder, service, state)
          : restartSteps(builder, service, state, dependants(service).length > 0);
    const own = actionOf(action, service, steps);
    const timer = service.timer?.name;
    const setsTimer = steps.some((step) => step.type === "put" && step.units.includes(timer ?? ""));
    builder.describe(name, own, {
      instances: namesOf(containers),
      ...(timer && setsTimer && { timer }),
    });
    gates.set(service, after);
    if (steps.length === 0) continue;
    const startMs = containers.some(hasPostStart) ? HOOK_DEADLINE_MS : DEFAULT_UPDATE.deadlineMs;
    const deadlineMs = action === "stop" ? builder.stopMs : startMs;
    const task = builder.add({ service: name, action: own, deadlineMs, after, steps });
    gates.set(service, [{ task, required: true }]);
  }
  const reached = [...[...chosen].flatMap(({ containers }) => containers), ...oneOffs];
  const warnings =
    action === "stop" ? omittedWarnings(request, state) : waitWarnings(builder, chosen);
  return builder.build({ warnings, ...reachOf(request, reached) });
}

/** Returns the selected services. `start` adds their dependencies, and `restart` those that follow them. */
function choose(request: LifecycleRequest, state: ProjectState): Set<Service> {
  const { action, scope, services: named = [] } = request;
  refuseUnknown(request, state);
  const followers = action === "restart" ? followersOf(request, state) : [];
  const chosen = new Set(
    servicesOf(request, state).filter(
      ({ name }) => isSelected(request, name) || followers.includes(name),
    ),
  );
  if (action !== "start") return chosen;
  const absent = named.find((name) => ![...chosen].some((one) => one.name === name));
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

function actionOf(
  action: LifecycleRequest["action"],
  { timer, isNamed }: Service,
  steps: readonly Step[],
): ServicePlan["action"] {
  if (steps.length === 0) return "none";
  const onlySetsTimer = timer && (action === "start" || (action === "restart" && !isNamed));
  return onlySetsTimer ? "schedule" : action;
}

function waitWarnings({ tasks }: ProgramBuilder, chosen: ReadonlySet<Service>): string[] {
  return [...chosen].flatMap(({ name, containers, lacks }) =>
    lacks && tasks.some(({ service }) => service === name) && !containers.some(isRunning)
      ? `warning: ${name} starts only once ${lacks} runs`
      : [],
  );
}

/** With `units`, a service consists of those containers only. */
function servicesOf(request: LifecycleRequest, state: ProjectState): Service[] {
  const units = state.units.filter(
    ({ name, role }) => role !== "one-off" && (request.units?.includes(name) ?? true),
  );
  const services = [...new Set(units.map(({ service }) => service))].map((name): Service => {
    const own = units.filter(({ service }) => service === name);
    return {
      name,
      containers: own.filter(({ role }) => role === "container"),
      timer: own.find(({ role }) => role === "timer"),
      isNamed: request.units !== undefined || request.services?.includes(name) === true,
      needs: [],
      lacks: request.units && stoppedDependency(own, units, state),
    };
  });
  for (const { containers, needs } of services) {
    const named = conditionsOf(containers[0]?.model).map(({ unit }) => serviceNamed(unit, state));
    needs.push(...services.filter(({ name }) => named.includes(name)));
  }
  return services;
}

function stoppedDependency(
  [first]: readonly ProjectUnit[],
  started: readonly ProjectUnit[],
  state: ProjectState,
): string | undefined {
  const isUp = (template: string): boolean =>
    state.units.some(
      (one) =>
        templateOf(one.name) === template && (one.desired === "launched" || started.includes(one)),
    );
  const { unit } = conditionsOf(first?.model).find((one) => !one.optional && !isUp(one.unit)) ?? {};
  return unit && (serviceNamed(unit, state) ?? unit);
}

/** Only `stop` selects a service's one-offs with it. The other commands must name them. */
function oneOffsOf(request: LifecycleRequest, { units }: ProjectState): ProjectUnit[] {
  return units.filter(
    ({ name, role, service }) =>
      role === "one-off" &&
      isSelected(request, service) &&
      (request.units?.includes(name) ?? request.action === "stop"),
  );
}

/** A one-off stays active once it has exited, so even a start stops it first. */
function addOneOff(
  builder: ProgramBuilder,
  action: LifecycleRequest["action"],
  unit: ProjectUnit,
  state: ProjectState,
): void {
  if (action === "start" && isRunning(unit) && !hasStatus(unit, "stopping")) return;
  const steps = [
    ...stopSteps(builder, { containers: [unit], timer: undefined }),
    ...(action === "stop" ? [] : launchSteps(builder, { lacks: undefined }, [unit], state)),
  ];
  if (steps.length === 0) return;
  builder.add({ service: unit.shown, action, deadlineMs: builder.stopMs, after: [], steps });
}

function stopSteps(
  builder: ProgramBuilder,
  { containers, timer }: Pick<Service, "containers" | "timer">,
): Step[] {
  const live = containers.filter((one) => one.containers.some(isStoppable));
  for (const unit of live) builder.note(unit, "stop");
  const units = namesOf([...(timer?.desired === "launched" ? [timer] : []), ...live]);
  if (units.length === 0) return [];
  return [
    ...builder.stopTimeout(live),
    { type: "put", units, desired: "loaded" },
    { type: "await", until: "stopped", units: namesOf(live) },
  ];
}

function startSteps(builder: ProgramBuilder, service: Service, state: ProjectState): Step[] {
  const { containers, timer, isNamed } = service;
  if (timer !== undefined) return resumeSteps(builder, timer);
  // One that an earlier command has left waiting is awaited again, or this one would succeed without it.
  const isDue = (one: ProjectUnit): boolean =>
    isDown(one) ||
    hasStatus(one, "stopping", "pending", "unplaced") ||
    (isNamed && isCompleted(one));
  return launchSteps(builder, service, containers.filter(isDue), state);
}

function resumeSteps(builder: ProgramBuilder, timer: ProjectUnit | undefined): Step[] {
  if (timer === undefined || timer.desired === "launched") return [];
  builder.runs.push({ name: timer.name, content: timer.content });
  return [{ type: "put", units: [timer.name], desired: "launched" }];
}

/** A global unit that runs anywhere is restarted on all of its machines. */
function isRunning({ containers }: ProjectUnit): boolean {
  return containers.some((one) => !isAtRest(one) && one.status !== "pending");
}

/**
 * As in Docker, whatever is stopped is started too. Such containers and the pending ones wait for their
 * conditions. A scheduled job runs outside its schedule only if it is named.
 */
function restartSteps(
  builder: ProgramBuilder,
  service: Service,
  state: ProjectState,
  awaitLast: boolean,
): Step[] {
  const { containers, timer, isNamed } = service;
  const resume = resumeSteps(builder, timer);
  if (timer !== undefined && !isNamed) return resume;
  const live = containers.filter(isRunning);
  const stopped = containers.filter((one) => !live.includes(one));
  const steps = [...resume, ...launchSteps(builder, service, stopped, state)];
  const [first] = live;
  if (first === undefined) return steps;
  for (const one of live) builder.note(one, "restart");
  const unit = templateOf(first.name);
  const hooks: Step = { type: "await", until: "started", units: namesOf(live), mayVanish: true };
  return [
    ...steps,
    ...builder.stopTimeout(live),
    { type: "restart", unit, units: namesOf(live), awaitLast },
    { type: "await-restart", unit },
    ...(hasPostStart(first) ? [hooks] : []),
  ];
}

/** Starting a container starts its pod, but none of the pod's other containers. */
function launchSteps(
  builder: ProgramBuilder,
  { lacks }: Pick<Service, "lacks">,
  stopped: readonly ProjectUnit[],
  state: ProjectState,
): Step[] {
  if (stopped.length === 0) return [];
  const pods = state.units.filter(({ name }) => stopped.some(({ pod }) => pod === name));
  const launched = [...pods.filter(isDown), ...stopped];
  for (const unit of stopped) builder.note(unit, "start");
  builder.runs.push(...launched.map(({ name, content }) => ({ name, content })));
  const again = stopped.some(isCompleted);
  const keeps = namesOf(
    state.units.filter(
      (one) => !stopped.includes(one) && pods.some(({ name }) => name === one.pod),
    ),
  );
  const put: Step = { type: "put", units: namesOf(launched), desired: "launched", again, keeps };
  if (lacks !== undefined) return [put];
  return [put, { type: "await", until: "started", units: namesOf(stopped), mayVanish: true }];
}
