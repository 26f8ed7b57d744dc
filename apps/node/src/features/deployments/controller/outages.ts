import { isDeepStrictEqual } from "node:util";
import { isOneOf } from "@flotilla/internal";
import { attachmentOf } from "@flotilla/units/internal";
import { isServing } from "../../../state/readiness.js";
import { startsFirst, surgeObstacle, wouldLackWrites } from "../../../state/rollouts/surge.js";
import { templateOf } from "../plan/names.js";
import type { Container, ProjectUnit } from "../plan/project-reader.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { OutageRecord } from "../records.js";
import type { DeploymentControllerOptions } from "./options.js";

type Source = Pick<DeploymentControllerOptions, "view" | "models" | "reader">;

/** Keeps the record small if hundreds of replicas are slow. */
const OUTAGES_MAX = 100;

/**
 * Returns a deployment's outages, with those that its services' machines report now. It is the stored array
 * if nothing has changed. A machine sees only its own container, so the other replicas are judged here.
 * `nowMs` is the time since the epoch.
 */
export function collectOutages(
  { project, record, createRevision }: StoredDeployment,
  source: Source,
  nowMs: number,
): OutageRecord[] | undefined {
  if (!isOneOf(record.action, ["up", "rollback", "restart"])) return record.outages;

  const services = new Set(record.tasks?.map(({ service }) => service));
  const outages = new Map(record.outages?.map((outage) => [keyOf(outage), outage]));
  for (const [name, byMachine] of source.view.states) {
    for (const [machine, { value: state }] of byMachine) {
      if (state.outage === undefined) continue;

      // An outage that an earlier deployment has left open counts, because this one may end it.
      const { run, revision, refusedMs, refusingSince, cause } = state.outage;
      if (refusingSince === undefined && revision <= createRevision) continue;
      const unit = source.reader.unit(project, name);
      if (unit?.role !== "container" || !services.has(unit.service)) continue;

      const reported = { container: `${name}/${machine}`, run, refusedMs, cause };
      const known = outages.get(keyOf(reported));
      const { refusingSince: _, ...facts } = known ?? firstFacts(project, unit, source);
      const outage: OutageRecord = { ...facts, ...reported };
      if (refusingSince !== undefined) outage.refusingSince = refusingSince;
      outages.set(keyOf(outage), outage);
    }
  }

  const all = [...outages.values()].map((outage) =>
    hasEndedUnreported(project, outage, source) ? endedAt(outage, nowMs) : outage,
  );

  // The oldest covered outages are dropped first.
  const uncovered = all.filter(({ isCovered }) => !isCovered).slice(0, OUTAGES_MAX);
  const covered = all.filter(({ isCovered }) => isCovered).slice(-OUTAGES_MAX);
  const kept = [...uncovered, ...covered];
  return isDeepStrictEqual(kept, record.outages ?? []) ? record.outages : kept;
}

/**
 * A machine forgets an open outage if its container is stopped or replaced again. That outage ends when
 * the machine reports the next one, or when the service has a container that is up.
 */
function hasEndedUnreported(project: string, outage: OutageRecord, source: Source): boolean {
  if (outage.refusingSince === undefined) return false;
  const [name = "", machine = ""] = outage.container.split("/");
  const reported = source.view.states.get(name)?.get(machine)?.value.outage;
  if (reported !== undefined) return reported.run !== outage.run;
  return containersOf(project, outage.service, source).some(({ container }) => isUp(container));
}

function endedAt({ refusingSince, ...outage }: OutageRecord, nowMs: number): OutageRecord {
  const refusedMs = outage.refusedMs + Math.max(0, nowMs - (refusingSince ?? nowMs));
  return { ...outage, refusedMs };
}

function containersOf(
  project: string,
  service: string,
  { reader }: Source,
): { unit: ProjectUnit; container: Container }[] {
  return reader
    .units(project)
    .filter((unit) => unit.service === service && isOneOf(unit.role, ["container", "extra"]))
    .flatMap((unit) => unit.containers.map((container) => ({ unit, container })));
}

function isUp({ status, state }: Container): boolean {
  const isCurrent = !isOneOf(status, ["pending", "stopped"]);
  return isCurrent && isServing(state) && !state?.leaving;
}

/** Returns the facts that are noted when a container's outage is first reported. */
function firstFacts(
  project: string,
  unit: ProjectUnit,
  source: Source,
): Pick<OutageRecord, "service" | "isCovered" | "startFirst" | "refusingSince"> {
  const { service } = unit;
  const isCovered = containersOf(project, service, source).some((other) =>
    coversFor(unit, other.unit, other.container),
  );
  if (isCovered) return { service, isCovered };
  if (!couldStartFirst(unit, source)) return { service };

  const hasCheck = unit.containers.some(({ state }) => state?.health !== undefined);
  const declaresCheck = unit.model?.container?.health.command !== undefined;
  return { service, startFirst: hasCheck || declaresCheck ? "possible" : "needs-check" };
}

/** Tells whether a container of `other` serves the clients of `unit`. Its own successor comes too late. */
function coversFor(unit: ProjectUnit, other: ProjectUnit, container: Container): boolean {
  if (!isUp(container)) return false;
  const { state } = container;
  if (state?.outage === undefined) return true;
  return other.name !== unit.name && state.outage.refusingSince === undefined;
}

/** Tells whether a service stops first, although Compose would accept `order: start-first` for it. */
function couldStartFirst({ name, pod = name }: ProjectUnit, { view, models }: Source): boolean {
  const file = view.units.get(pod)?.value;
  const parsed = file ? models.get(pod, file) : { model: undefined };
  const { model } = parsed;
  if (surgeObstacle(parsed) !== undefined || startsFirst(templateOf(pod), view)) return false;
  if (wouldLackWrites(templateOf(pod), file?.content ?? "", view)) return false;

  const hasFixedPort = attachmentOf(model)?.publishedPorts.some(({ host }) => host !== undefined);
  return !hasFixedPort && model?.fleet.conflicts.length === 0;
}

function keyOf({ container, run }: Pick<OutageRecord, "container" | "run">): string {
  return `${container} ${run}`;
}
