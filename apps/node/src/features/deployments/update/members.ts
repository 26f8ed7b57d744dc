import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { isSchedule } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import { conditionsOf } from "../../../state/ordering/start-conditions.js";
import { hasEnded, runOf } from "../../../state/runs/run.js";
import { containerFactsOf, factsOf } from "../../../state/units/definitions.js";
import type { ParsedUnit } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { UnitGroup } from "../../projects/index.js";
import { isJob } from "../plan/is-job.js";
import { instanceLike, isTimer, templateOf } from "../plan/names.js";
import { modelsOf, pulledBy, startableBy } from "./unit-links.js";

/** A deployed service: an ordinary one, one in a pod, or a folder's unit other than a timer. */
export interface Member {
  readonly service: string;
  /** The units that share its file, or that of its pod. */
  readonly group: UnitGroup;
  readonly model: UnitModel;
  /** The facts of its container, also if that is in a pod. */
  readonly facts: ParsedUnit;
  /** Its image's canonical reference. */
  readonly reference: string | undefined;
  /** The digest that its file pins for that image. */
  readonly digest: string | undefined;
  /** The units of its containers. */
  readonly units: readonly string[];
  /** An update leaves it alone. */
  readonly isStopped: boolean;
  /** Those of `units` that are stopped or have finished while others run. An update starts none of them. */
  readonly idle: readonly string[];
}

/**
 * Returns the services of a project, including each one in a pod. A finished service counts as stopped,
 * unless it is a job that a running one waits for: that job migrates the data for the new version. A folder's
 * unit does not count as stopped while another can start it, as a timer does. It must have the new image by then.
 */
export function membersOf(groups: readonly UnitGroup[], view: ClusterView): Member[] {
  const members = groups.flatMap((group) => membersOfGroup(group, groups, view));
  const jobs = members.filter(({ group, model }) => isLaunched(group) && !model.container?.pod);

  // The loop also visits the jobs that it adds.
  const needed = new Set(members.filter((member) => !member.isStopped));
  for (const member of needed) {
    for (const job of jobs) if (awaitsCompletion(member, job)) needed.add(job);
  }
  const startable = startableUnits(groups, needed);
  return members.map((member) => {
    if (!needed.has(member) && startable.has(member.model.name.name)) {
      return { ...member, isStopped: false, idle: member.units };
    }
    const isAwaited = [...needed].some((dependant) => awaitsCompletion(dependant, member));
    return { ...member, isStopped: !needed.has(member), idle: isAwaited ? [] : member.idle };
  });
}

/** Returns the units of a folder that its launched timers and these members can start, directly or not. */
function startableUnits(groups: readonly UnitGroup[], running: ReadonlySet<Member>): Set<string> {
  const timers = groups.filter((group) => isTimer(group.name) && isLaunched(group));
  const starters = [...timers, ...groupsOf([...running])].flatMap(modelsOf);
  const models = new Map(groups.flatMap(modelsOf).map((model) => [model.name.name, model]));

  // The loop also visits the units that it adds.
  const names = new Set(starters.flatMap(startableBy));
  for (const name of names) {
    const model = models.get(name);
    for (const other of model ? startableBy(model) : []) names.add(other);
  }
  return names;
}

function membersOfGroup(
  group: UnitGroup,
  groups: readonly UnitGroup[],
  view: ClusterView,
): Member[] {
  if (factsOf(group.definition).model === undefined || isTimer(group.name)) return [];

  const timer = timerOf(group, groups);
  const isStopped = (units: readonly string[]): boolean => {
    if (timer !== undefined) return !isLaunched(timer);
    if (!isLaunched(group)) return true;
    return units.every((unit) => isAtRest(unit, view));
  };

  const { pins } = group.definition;
  return containerFactsOf(group.definition).flatMap((facts): Member | [] => {
    const { model, compose } = facts;
    if (model === undefined) return [];
    const { name } = model.name;
    const image = tryParseReference(model.container?.image ?? "");
    const reference = image && formatReference(image);
    const units = Object.keys(group.units).map((instance) => instanceLike(name, instance));
    const atRest = units.filter((unit) => isAtRest(unit, view));
    return {
      group,
      model,
      facts,
      units,
      service: compose?.service ?? group.service,
      reference,
      digest: reference && pins[`image:${reference}`],
      isStopped: isStopped(units),
      idle: atRest.length < units.length ? atRest : [],
    };
  });
}

/** Tells whether a service cannot start before a job has completed. */
function awaitsCompletion(member: Member, job: Member): boolean {
  if (isJob(job) && pulledBy(member.model).includes(job.group.name)) return true;
  return conditionsOf(member.model).some(
    ({ unit, state, optional }) =>
      state === "completed" && !optional && templateOf(unit) === job.group.name,
  );
}

/** Tells whether a service is a unit of a folder. */
export function isOfFolder({ group }: Member): boolean {
  return factsOf(group.definition).folder !== undefined;
}

function isLaunched(group: UnitGroup): boolean {
  return Object.values(group.units).includes("launched");
}

/** Returns the groups that deploy these services, each once. */
export function groupsOf(members: readonly Member[]): UnitGroup[] {
  return [...new Set(members.map(({ group }) => group))];
}

function timerOf({ service }: UnitGroup, groups: readonly UnitGroup[]): UnitGroup | undefined {
  return groups.find((one) => one.service === service && isSchedule(one.name, service));
}

/** Tells whether a container runs again only on a command. A global one must have ended on all machines. */
function isAtRest(unit: string, view: ClusterView): boolean {
  const machines = [...(view.states.get(unit)?.keys() ?? [])];
  const runs =
    machines.length > 1 ? machines.map((id) => runOf(view, unit, id)) : [runOf(view, unit)];
  return runs.every((run) => {
    const isRetried = run.type === "failed" && run.repeats === "soon";
    return run.type === "created" || (hasEnded(run) && !isRetried);
  });
}
