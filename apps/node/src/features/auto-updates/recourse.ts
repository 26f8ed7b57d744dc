import type { ContainerStatus, DeploymentInfo } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import { staysFinished } from "../../state/runs/run.js";
import { withContainers } from "../../state/units/pods.js";
import type { DataRef } from "../data/index.js";
import { groupWithPod, isJob, type ProjectData, type ProjectUnit } from "../deployments/index.js";
import type { Attempt } from "./records.js";
import { successfulServices } from "./run.js";

/** What the cluster may undo without asking, if an update fails before a new container is healthy. */
export type Recourse =
  /** The new version cannot change any data. */
  | { readonly type: "code" }
  /** Only the new version can change the data, provided that these services stop before the checkpoint. */
  | { readonly type: "data"; readonly stopFirst: string[] }
  /** `why` completes "it was not rolled back, because". */
  | { readonly type: "none"; readonly why: string };

/** A service that gets the new image. */
export interface Updated {
  /** Its template or global unit, or the unit of a folder. */
  readonly unit: string;
  /** Old containers keep running while a new one starts. */
  readonly overlaps: boolean;
}

const ENDED: readonly ContainerStatus[] = ["stopped", "exited", "completed", "failed"];

/**
 * Decides how a failed update of these services can be undone without losing anyone's writes.
 * `sinceMs` is the start of the update, in milliseconds since the epoch. `started` names the services
 * that the update has begun to change.
 */
export function recourseOf(
  updated: readonly Updated[],
  data: ProjectData,
  sinceMs: number,
  started: readonly string[] = [],
): Recourse {
  const { units, kept, omitted, outside, shared, map } = data;
  const writes = ({ model }: ProjectUnit, places: readonly DataRef[]): boolean =>
    modelsOf(model).some((one) => map.writes(one, places));
  const updateOf = (container: ProjectUnit): Updated | undefined =>
    updated.find(({ unit }) => unit === groupWithPod(container, units));
  // A target has no process.
  const containers = units.filter(
    ({ role, model }) => role !== "template" && role !== "timer" && model?.name.type !== "target",
  );
  const writers = containers.filter((unit) => writes(unit, [...kept, ...omitted]) || hasKeys(unit));
  const touchesData = containers
    .filter(updateOf)
    .some((unit) => writers.some((writer) => writer === unit || canReach(unit, writer)));
  if (!touchesData) return { type: "code" };

  const uncovered = omitted.find((place) => writers.some((unit) => writes(unit, [place])));
  if (uncovered) return none(`it may have changed ${uncovered.name}, which no checkpoint holds`);
  if (shared[0])
    return none(`containers outside the project could write to ${shared[0].name} meanwhile`);
  if (writers.some(hasKeys)) return none("it may have changed the project's keys in the store");
  const timers = units.filter(({ role, desired }) => role === "timer" && desired === "launched");
  const isScheduled = ({ name, service }: ProjectUnit): boolean =>
    timers.some((timer) => timer.service === service || timer.model?.timer?.unit === name);
  const other = writers.find((unit) => {
    const update = updateOf(unit);
    return isScheduled(unit) || (update === undefined ? hasRun(unit, sinceMs) : update.overlaps);
  });
  if (other !== undefined) {
    return none(`it may have changed the data, and ${other.service} could write to that meanwhile`);
  }
  // The update's own jobs and writers pass on no request, unless they can be reached themselves.
  const isOwn = (unit: ProjectUnit): boolean =>
    !!updateOf(unit) && !isScheduled(unit) && (writers.includes(unit) || runsOnce(unit));
  const clients = containers.filter((unit) => hasRun(unit, sinceMs) && !isOwn(unit));
  for (const unit of writers.filter((one) => updateOf(one) && started.includes(one.service))) {
    const origin = originOfRequests(unit, clients, outside);
    if (origin !== undefined) return none(`${unit.service} may have stored requests ${origin}`);
  }
  const stopFirst = writers.flatMap((unit) => updateOf(unit)?.unit ?? []);
  return { type: "data", stopFirst: [...new Set(stopFirst)] };
}

/**
 * Decides how an update that has begun can be undone now. A rollback of the code restores only the
 * services that have not succeeded, and one with data restores all.
 */
export function presentRecourse(
  { recourse, updated = [], at = 0 }: Attempt,
  update: DeploymentInfo | undefined,
  data: ProjectData,
): Recourse {
  const services = update?.services ?? [];
  const successful = update ? successfulServices(update) : [];
  const servicesIn = (unit: string): string[] =>
    data.units.filter((one) => groupWithPod(one, data.units) === unit).map((one) => one.service);
  const hasSucceeded = (unit: string): boolean => {
    const members = servicesIn(unit);
    return members.length > 0 && members.every((service) => successful.includes(service));
  };

  const failed = updated.filter(({ unit }) => !hasSucceeded(unit));
  const isPartial = failed.length > 0 && failed.length < updated.length;
  if (isPartial && recourseOf(failed, data, at).type === "code") return { type: "code" };

  const started = services.filter(({ state }) => state !== "skipped").map(({ service }) => service);
  const whole = weaker(recourse, recourseOf(updated, data, at, started));
  const writers = whole.type === "data" ? whole.stopFirst.flatMap(servicesIn) : [];
  const served = services.find(
    ({ service, wasHealthy }) => wasHealthy && writers.includes(service),
  );
  return served ? none(`${served.service} may have taken writes`) : whole;
}

/** Returns the recourse that holds both for the start of an update and for the present. */
function weaker(before: Recourse | undefined, now: Recourse): Recourse {
  if (before === undefined) return none("an earlier release began the update");
  if (before.type === "none") return before;
  if (now.type === "none" || now.type === before.type) return now;
  return none("the project's data has changed meanwhile");
}

function none(why: string): Recourse {
  return { type: "none", why };
}

function hasKeys({ model }: ProjectUnit): boolean {
  return modelsOf(model).some(({ flotilla }) => flotilla.store !== undefined);
}

/** Tells whether a container runs, is meant to, or has ended since that time. */
function hasRun({ role, desired, containers }: ProjectUnit, sinceMs: number): boolean {
  if (containers.some(({ state }) => (state?.changedAt ?? 0) >= sinceMs)) return true;
  if (containers.length > 0 && containers.every(({ run }) => staysFinished(run))) return false;
  if (role !== "one-off") return desired === "launched";
  return containers.some(({ status }) => !ENDED.includes(status));
}

function runsOnce({ model }: ProjectUnit): boolean {
  return model !== undefined && isJob({ model });
}

/**
 * Returns how requests can reach a container that has never been healthy. Only ingress waits for its
 * health check, which may fail although the program works, as when the new image lacks curl.
 */
function originOfRequests(
  unit: ProjectUnit,
  clients: readonly ProjectUnit[],
  outside: readonly UnitModel[],
): string | undefined {
  const own = attachmentOf(unit.model);
  // A pod has the network of its containers.
  if (own === undefined || unit.pod !== undefined || runsOnce(unit)) return undefined;
  if (own.network === "host") return "on its machine's network";
  if (own.publishedPorts.length > 0) return "on a published port";
  const client = clients.find((one) => one.pod === undefined && canReach(one, unit));
  if (client !== undefined) return `from ${client.service}`;
  const isShared = outside.some((model) => shareNetwork(model, unit.model));
  return isShared ? "from a container outside the project" : undefined;
}

/** A program can migrate a database without `depends_on`, so a common network is enough. */
function canReach(from: ProjectUnit, to: ProjectUnit): boolean {
  const [own, other] = [from, to].map(({ model }) => model && attachmentOf(model));
  if (own === undefined || other === undefined) return true;
  if (own.network === "none" || other.network === "none") return false;
  if (own.network === "host" || other.network === "host") return true;
  return other.publishedPorts.length > 0 || shareNetwork(from.model, to.model);
}

function shareNetwork(a: UnitModel | undefined, b: UnitModel | undefined): boolean {
  const [own, other] = [attachmentOf(a), attachmentOf(b)];
  if (own === undefined || other === undefined) return false;
  return own.networks.some(({ name }) => other.networks.some((one) => one.name === name));
}

function modelsOf(model: UnitModel | undefined): UnitModel[] {
  return model === undefined ? [] : [...withContainers(model)];
}
