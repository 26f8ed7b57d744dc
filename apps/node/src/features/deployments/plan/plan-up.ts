import type { UpRequest } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { withContainers } from "../../../state/pods.js";
import { compareService } from "./compare-service.js";
import { failedStarts } from "./hooks.js";
import { withJobData } from "./job-data.js";
import { containerName, instanceLike, templateOf } from "./names.js";
import { addRemovals, withPodContainers } from "./plan-removal.js";
import { keepingStopped, refuseLostMates, withPodMates } from "./pod-mates.js";
import type { Gate, Program } from "./program.js";
import { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import {
  conditionsOf,
  inDependencyOrder,
  isCompleted,
  isDown,
  isLive,
  type ProjectState,
} from "./project-state.js";
import { STABLE_MS } from "./readiness.js";
import { keepsShape, Regrouping } from "./regrouping.js";
import {
  changesFile,
  createSteps,
  desiredOf,
  launchSteps,
  type ServiceChange,
} from "./service-steps.js";
import {
  dependenciesOf,
  isJob,
  type Member,
  type RestoredService,
  readWanted,
  type Wanted,
} from "./wanted.js";

/** An `up`, or a rollback whose revision has been read. */
export interface Target extends Omit<UpRequest, "action"> {
  readonly services: readonly RestoredService[];
  /** The services that a rollback leaves as they are, unless it has to deploy their pod. */
  readonly unselected?: readonly string[];
  readonly restores?: number;
  readonly warnings?: readonly string[];
}

/** The tasks that end when a service is launched and when it is ready, by its template or unit. */
type Milestones = Map<string, { readonly launched: number; readonly ready: number }>;

/** Plans the change from the deployed services to the wanted ones. */
export function planUp(target: Target, state: ProjectState): Program {
  const { remove = [], unselected = [], inactive = unselected, restores } = target;
  const builder = new ProgramBuilder(target);
  const selected = withPodMates(readAll(target, state), unselected, state).map((one) =>
    keepingStopped(one, inactive, state),
  );
  const all = withJobData(selected, target, state);
  const regrouping = new Regrouping(all, state);
  regrouping.refuseUnplaceable(state);
  const names = all.flatMap(({ members }) => members.map(({ service }) => service));
  // The update of a pod removes the containers that its file no longer has.
  const unwanted = state.units.filter(
    ({ service, pod, role }) =>
      remove.includes(service) && !names.includes(service) && !pod && role !== "one-off",
  );
  const replaced = regrouping.units;
  const orphans = withPodContainers(unwanted, state).filter((one) => !replaced.includes(one));
  addRemovals(builder, orphans, state, names);
  noteLeftOut(builder, replaced, names);
  const removed = [...orphans, ...replaced];
  const first = builder.afterAll();
  const rest = { ...state, units: state.units.filter((one) => !removed.includes(one)) };
  const milestones: Milestones = new Map();
  const restarted = new Set<string>();
  let settled = first.length === 0;
  for (const wanted of all) {
    const services = wanted.members.map(({ service }) => service);
    const plan = compareService(wanted, rest, {
      restart: wanted.restartsAfter?.some((other) => restarted.has(other)) === true,
      isRegrouped: removed.some(({ service }) => services.includes(service)),
      inactive,
    });
    if (isOneOf(plan.action, ["update", "replace", "restart"]))
      for (const s of services) restarted.add(s);
    const timer = plan.action === "none" ? undefined : wanted.timer?.unit;
    builder.services.push({
      ...plan,
      ...(timer && { timer }),
      ...(isJob(wanted) && { isJob: true }),
    });
    const deadlineMs = target.deadlineMs ?? wanted.update.deadlineMs;
    const hasData = reachesData(wanted, all, state);
    const patient = hasData && changesFile(plan) && wanted.update.strict !== true;
    const unawaited = wanted.members
      .filter((one) => !isAwaited(one, target, all))
      .map((one) => one.service);
    const change = {
      wanted,
      plan,
      deadlineMs,
      hasData,
      patient,
      inactive,
      unawaited,
      idle: idleContainers(wanted, inactive, state),
      machines: regrouping.machinesOf(wanted),
    };
    noteContainers(builder, change, target, state, removed);
    noteFiles(builder, change, rest);
    addTasks(builder, change, { target, state: rest, first, milestones, regrouping });
    settled &&= plan.action === "none" && (target.until === "created" || isUp(change, state));
  }
  if (target.until !== "created") {
    regrouping.addReverts(builder, state, (wanted) => reachesData(wanted, all, state));
  }
  const templates = removed.filter(({ role }) => role === "template");
  builder.runs.push(...templates.map(({ name, content }) => ({ name, content, instances: 0 })));
  if (builder.services.some(({ action }) => action !== "none")) builder.cleanUp();
  const program = builder.build({ settled, restores });
  refuseLostMates(program.plan.containers, names, target, state);
  return { ...program, plan: { ...program.plan, warnings: target.warnings ?? [] } };
}

/** Reads the wanted services. Each comes after those that it waits for. */
export function readAll({ services, inactive = [] }: Target, state: ProjectState): Wanted[] {
  const read = services.map((one) => readWanted(one, state));
  const names = read.flatMap(({ members }) => members.map(({ service }) => service));
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw new NodeError("bad-request", `services: ${twice} occurs twice`);
  const all = read.filter((one) => one.recreate !== "never" || !keepsShape(one, inactive, state));
  const regrouping = new Regrouping(all, state);
  return inDependencyOrder(all, (one) => [
    ...dependenciesOf(one.model, all),
    ...regrouping.needsOf(one),
  ]);
}

/** Notes the services that go with a pod which is replaced, and get no successor. */
function noteLeftOut(
  builder: ProgramBuilder,
  replaced: readonly ProjectUnit[],
  wanted: readonly string[],
): void {
  for (const unit of replaced) if (unit.role === "container") builder.note(unit, "remove");
  for (const service of new Set(replaced.map((one) => one.service))) {
    const remove = replaced.filter((one) => one.service === service).map(({ name }) => name);
    if (!wanted.includes(service)) builder.describe(service, "remove", { remove });
  }
}

/** Returns the containers of a pod's inactive services that do not run, and so must not start with it. */
function idleContainers(
  { members }: Wanted,
  inactive: readonly string[],
  { units }: ProjectState,
): string[] {
  return members
    .flatMap(({ service, instances }) => (inactive.includes(service) ? instances : []))
    .filter((name) => !units.some((one) => one.name === name && isLive(one)));
}

/** Tells whether a service, or one that it depends on, has a writable volume. */
function reachesData(wanted: Wanted, all: readonly Wanted[], { units }: ProjectState): boolean {
  const named = conditionsOf(wanted.model).map(({ unit }) => unit);
  const deployed = units.filter(({ name }) => named.includes(templateOf(name)));
  return [wanted, ...dependenciesOf(wanted.model, all), ...deployed]
    .flatMap(({ model }) => (model ? withContainers(model) : []))
    .flatMap(({ container }) => [...(container?.volumes ?? []), ...(container?.shares ?? [])])
    .some(({ readOnly }) => !readOnly);
}

function isAwaited({ service, unit }: Member, target: Target, all: readonly Wanted[]): boolean {
  if (target.until !== "started" || target.awaited?.includes(service)) return true;
  const conditions = all.flatMap(({ model }) => conditionsOf(model));
  return conditions.some((one) => one.unit === unit && one.state !== "started");
}

/** Tells whether all of a service's containers are ready, and known to stay so. */
function isUp({ wanted, inactive }: ServiceChange, { units }: ProjectState): boolean {
  if (wanted.timer) return true;
  const members = wanted.members.filter(({ service }) => !inactive.includes(service));
  return members.every((member) =>
    member.instances.every((name) =>
      units
        .find((one) => one.name === name)
        ?.containers.every(
          ({ status, state }) =>
            status === "completed" ||
            (!isJob(member) &&
              (status === "healthy" || (status === "running" && state?.restarts === 0))),
        ),
    ),
  );
}

function noteContainers(
  builder: ProgramBuilder,
  { wanted, plan, inactive }: ServiceChange,
  { until }: Target,
  { units }: ProjectState,
  removed: readonly ProjectUnit[],
): void {
  const before = units.filter(({ role }) => role === "container");
  const going = before.filter(
    ({ name, pod = name }) => plan.remove.includes(pod) || plan.replace.includes(pod),
  );
  for (const unit of going) builder.note(unit, "remove");
  for (const { service, unit } of wanted.members) {
    for (const instance of wanted.instances) {
      const name = instanceLike(unit, instance);
      const known = before.find((one) => one.name === name);
      const pod = units.find((one) => one.name === known?.pod);
      const isDue =
        known &&
        ((pod && isDown(pod)) ||
          ((isDown(known) || isCompleted(known)) && !inactive.includes(service)));
      if (known === undefined)
        builder.note(
          { name, shown: containerName(service, name), service, role: "container" },
          "create",
        );
      else if (going.includes(known) || removed.includes(known)) builder.note(known, "replace");
      else if (plan.start.includes(instance)) {
        if (isDue && until !== "created") builder.note(known, "start");
      } else if (plan.action === "restart") {
        builder.note(known, until === "created" ? "stop" : "restart");
      }
    }
  }
}

/** New replicas of an unchanged service get the stored file, whose pins give them the same image. */
function noteFiles(builder: ProgramBuilder, change: ServiceChange, { units }: ProjectState): void {
  const { wanted, plan } = change;
  const { unit, instances, timer } = wanted;
  if (plan.action === "none") return;
  const stored = units.find(({ name }) => name === unit);
  const content = changesFile(plan) ? wanted.content : (stored ?? wanted).content;
  if (changesFile(plan) || plan.add.length > 0) builder.files[unit] = content;
  builder.runs.push({
    name: unit,
    content,
    ...(unit.includes("@.") && { instances: instances.length }),
  });
  if (timer === undefined) return;
  builder.files[timer.unit] = timer.content;
  builder.runs.push({ name: timer.unit, content: timer.content });
}

interface TaskContext {
  readonly target: Target;
  readonly state: ProjectState;
  /** The removals, which precede every change. */
  readonly first: readonly Gate[];
  readonly milestones: Milestones;
  readonly regrouping: Regrouping;
}

/** Adds a task that launches a service, and one for each member that waits until it is ready. */
function addTasks(builder: ProgramBuilder, change: ServiceChange, context: TaskContext): void {
  const { target, state, first, milestones, regrouping } = context;
  const { wanted, plan, deadlineMs, patient, inactive } = change;
  const { service, unit, members, jobVolumes, files } = wanted;
  const common = { action: plan.action, deadlineMs, ...(patient && { patient }) };
  const going = [...plan.remove, ...(plan.action === "restart" ? wanted.instances : plan.replace)];
  const timeouts = builder.stopTimeout(
    state.units.filter(({ name, pod = name }) => going.includes(pod)),
  );
  const handOver = regrouping.handOver(wanted, builder);
  const before = [...first, ...handOver.after];
  if (target.until === "created") {
    const steps = [...handOver.steps, ...timeouts, ...createSteps(change, state)];
    builder.add({ ...common, service, deadlineMs: builder.stopMs, after: before, steps });
    return;
  }
  const neededBy = ({ model }: Wanted) =>
    conditionsOf(model).flatMap((condition) => {
      const other = milestones.get(condition.unit);
      return other ? { ...condition, ...other } : [];
    });
  const needed = neededBy(wanted);
  // A service that only has to be started may not become healthy before its dependant runs.
  const gates = [...needed, ...handOver.others.flatMap(neededBy)].map(
    ({ state: needs, optional, launched, ready }) => ({
      task: needs === "started" ? launched : ready,
      required: !optional,
    }),
  );
  const steps = [...handOver.steps, ...timeouts, ...launchSteps(change, state)];
  const launched = builder.add({ ...common, service, unit, after: [...before, ...gates], steps });
  const awaited = members.filter((one) => !inactive.includes(one.service));
  const unless = [
    ...needed.flatMap(({ optional, ready }) => (optional ? [] : ready)),
    ...awaited.map((_, index) => launched + 1 + index),
  ];
  const isKnown =
    plan.action === "none" || (plan.action === "update" && wanted.update.healthyMs >= STABLE_MS);
  for (const member of awaited) {
    const containersOf = (keep: (instance: string) => boolean): string[] =>
      wanted.instances.filter(keep).map((instance) => instanceLike(member.unit, instance));
    const excused = failedStarts(member.service, state.units);
    const step = {
      type: "await",
      until: change.unawaited.includes(member.service) ? "started" : "ready",
      units: containersOf((name) => desiredOf(wanted, name) === "launched"),
      known: containersOf((name) => isKnown && ![...plan.add, ...plan.start].includes(name)),
      pods: wanted.model.pod ? wanted.instances : [],
      mayVanish: wanted.isAutoscaled,
      ...(excused.length > 0 && { excused }),
      ...(jobVolumes && { inputs: { volumes: jobVolumes, ...(files && { files }) } }),
    } as const;
    const after = [{ task: launched, required: true }];
    const ready = builder.add({ ...common, service: member.service, after, unless, steps: [step] });
    milestones.set(member.unit, { launched, ready });
  }
}
