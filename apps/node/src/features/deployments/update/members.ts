import { splitPins } from "@flotilla/client";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import type { UnitModel } from "@flotilla/units";
import { conditionsOf } from "../../../state/ordering/start-conditions.js";
import { hasEnded, runOf } from "../../../state/runs/run.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { UnitGroup } from "../../projects/index.js";
import { instanceLike, templateOf } from "../plan/names.js";

/** A deployed service that has containers: an ordinary one, or one in a pod. */
export interface Member {
  readonly service: string;
  /** Its own template or global unit, or that of its pod. */
  readonly group: UnitGroup;
  readonly model: UnitModel;
  readonly content: string;
  /** Its image's canonical reference. */
  readonly reference: string | undefined;
  /** The digest that its file pins for that image. */
  readonly digest: string | undefined;
  /** The units of its containers. */
  readonly units: readonly string[];
  /** An update must not start it. */
  readonly isStopped: boolean;
  /** Those of `units` that are stopped or have finished while others run. An update starts none of them. */
  readonly idle: readonly string[];
}

/**
 * Returns the services of a project, including each one in a pod. A finished service counts as stopped,
 * unless it is a job that a running one waits for: that job migrates the data for the new version.
 */
export function membersOf(groups: readonly UnitGroup[], view: ClusterView): Member[] {
  const members = groups.flatMap((group) => membersOfGroup(group, groups, view));
  const jobs = members.filter(({ group, model }) => isLaunched(group) && !model.container?.pod);

  // The loop also visits the jobs that it adds.
  const needed = new Set(members.filter((member) => !member.isStopped));
  for (const member of needed) {
    for (const job of jobs) if (awaitsCompletion(member, job)) needed.add(job);
  }
  return members.map((member) => {
    const isAwaited = [...needed].some((dependant) => awaitsCompletion(dependant, member));
    return { ...member, isStopped: !needed.has(member), idle: isAwaited ? [] : member.idle };
  });
}

function membersOfGroup(
  group: UnitGroup,
  groups: readonly UnitGroup[],
  view: ClusterView,
): Member[] {
  const { model: whole } = parseUnit(group.name, group.content);
  if (whole === undefined || group.name.endsWith(".timer")) return [];

  const timer = timerOf(group, groups);
  const isStopped = (units: readonly string[]): boolean => {
    if (timer !== undefined) return !isLaunched(timer);
    if (!isLaunched(group)) return true;
    return units.every((unit) => isAtRest(unit, view));
  };

  const { pins } = splitPins(group.content);
  const containers = whole.pod?.containers ?? [{ model: whole, content: group.content }];
  return containers.map(({ model, content }): Member => {
    const { name } = model.name;
    const image = tryParseReference(model.container?.image ?? "");
    const reference = image && formatReference(image);
    const units = Object.keys(group.units).map((instance) => instanceLike(name, instance));
    const atRest = units.filter((unit) => isAtRest(unit, view));
    return {
      group,
      model,
      content,
      units,
      service: parseUnit(name, content).compose?.service ?? group.service,
      reference,
      digest: reference && pins[`image:${reference}`],
      isStopped: isStopped(units),
      idle: atRest.length < units.length ? atRest : [],
    };
  });
}

/** Tells whether a service cannot start before a job has completed. */
function awaitsCompletion(member: Member, job: Member): boolean {
  return conditionsOf(member.model).some(
    ({ unit, state, optional }) =>
      state === "completed" && !optional && templateOf(unit) === job.group.name,
  );
}

function isLaunched(group: UnitGroup): boolean {
  return Object.values(group.units).includes("launched");
}

/** Returns the templates and global units that deploy these services, each once. */
export function groupsOf(members: readonly Member[]): UnitGroup[] {
  return [...new Set(members.map(({ group }) => group))];
}

function timerOf({ service }: UnitGroup, groups: readonly UnitGroup[]): UnitGroup | undefined {
  return groups.find((one) => one.service === service && one.name.endsWith(".timer"));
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
