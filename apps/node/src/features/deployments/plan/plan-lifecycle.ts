import type { LifecycleRequest, ServicePlan } from "@flotilla/client";
import { HOOK_DEADLINE_MS, hasPostStart } from "./hooks.js";
import { oneOffsOf, type Service, selectServices } from "./lifecycle-services.js";
import {
  completionSteps,
  isRunning,
  launchSteps,
  restartSteps,
  startSteps,
  stopSteps,
} from "./lifecycle-steps.js";
import { namesOf } from "./names.js";
import type { Gate, Program, Step } from "./program.js";
import { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import {
  DEFAULT_UPDATE,
  hasStatus,
  inDependencyOrder,
  type ProjectState,
} from "./project-state.js";
import { omittedWarnings, reachOf } from "./selection.js";

/** Plans `start`, `stop` or `restart`. No unit file changes. */
export function planLifecycle(request: LifecycleRequest, state: ProjectState): Program {
  const { action } = request;
  const builder = new ProgramBuilder(request);
  const services = [...selectServices(request, state)];

  // The results from another engine and one-off containers come first.
  if (action === "start" && request.resume) addCompletions(builder, request.resume, state);
  const oneOffs = oneOffsOf(request, state);
  for (const unit of oneOffs) addOneOff(builder, action, unit, state);
  const afterOneOffs = builder.afterAll();

  // A service stops after its dependants, and starts after its dependencies.
  const dependantsOf = (service: Service): Service[] =>
    services.filter(({ needs }) => needs.includes(service));
  const predecessorsOf = (service: Service): Service[] =>
    action === "stop" ? dependantsOf(service) : service.needs;
  const stepsOf = (service: Service): Step[] => {
    if (action === "stop") return stopSteps(builder, service);
    if (action === "start") return startSteps(builder, service, state);
    return restartSteps(builder, service, state, dependantsOf(service).length > 0);
  };

  const gatesAfter = new Map<Service, readonly Gate[]>();
  for (const service of inDependencyOrder(services, predecessorsOf)) {
    const inherited = predecessorsOf(service).flatMap((other) => gatesAfter.get(other) ?? []);
    const gates = [...new Set([...afterOneOffs, ...inherited])];
    gatesAfter.set(service, addService(builder, action, service, stepsOf(service), gates));
  }

  const reached = [...services.flatMap(({ containers }) => containers), ...oneOffs];
  const warnings = action === "stop" ? omittedWarnings(request, state) : [];
  return builder.build({ warnings, reaches: reachOf(reached) });
}

function addCompletions(
  builder: ProgramBuilder,
  resume: NonNullable<LifecycleRequest["resume"]>,
  state: ProjectState,
): void {
  const steps = completionSteps(builder, resume, state);
  const first = state.units.find(({ name }) => resume.completed.includes(name));
  if (first === undefined || steps.length === 0) return;
  const { deadlineMs } = DEFAULT_UPDATE;
  builder.add({ service: first.service, action: "start", deadlineMs, after: [], steps });
}

/** Adds a service's row and, if it has steps, its task. Returns the gates for those that follow it. */
function addService(
  builder: ProgramBuilder,
  command: LifecycleRequest["action"],
  service: Service,
  steps: readonly Step[],
  after: readonly Gate[],
): readonly Gate[] {
  const { name, containers, timer } = service;
  const action = actionOf(command, service, steps);
  const written = steps.flatMap((step) => (step.type === "put" ? step.units : []));
  const setsTimer = timer !== undefined && written.includes(timer.name);
  builder.describe(name, action, {
    instances: namesOf(containers),
    ...(setsTimer && { timer: timer.name }),
  });
  if (steps.length === 0) return after;

  const startMs = containers.some(hasPostStart) ? HOOK_DEADLINE_MS : DEFAULT_UPDATE.deadlineMs;
  const deadlineMs = command === "stop" ? builder.stopMs : startMs;
  const task = builder.add({ service: name, action, deadlineMs, after, steps });
  return [{ task, required: true }];
}

/** Returns the action that the plan shows for a service. */
function actionOf(
  action: LifecycleRequest["action"],
  { timer, isNamed }: Service,
  steps: readonly Step[],
): ServicePlan["action"] {
  if (steps.length === 0) return "none";
  const onlySetsTimer = timer && (action === "start" || (action === "restart" && !isNamed));
  return onlySetsTimer ? "schedule" : action;
}

/**
 * Adds the task of a one-off container. It stays active once it has exited, so even a start stops
 * it first.
 */
function addOneOff(
  builder: ProgramBuilder,
  action: LifecycleRequest["action"],
  unit: ProjectUnit,
  state: ProjectState,
): void {
  if (action === "start" && isRunning(unit) && !hasStatus(unit, "stopping")) return;
  const steps = [
    ...stopSteps(builder, { containers: [unit], timer: undefined }),
    ...(action === "stop" ? [] : launchSteps(builder, {}, [unit], state)),
  ];
  if (steps.length === 0) return;
  const deadlineMs = builder.stopMs;
  builder.add({ service: unit.shortName, isOneOff: true, action, deadlineMs, after: [], steps });
}
