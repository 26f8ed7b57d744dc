import { isDeepStrictEqual } from "node:util";
import { isOneOf } from "@flotilla/internal";
import { attachmentOf } from "@flotilla/units";
import { modelOf } from "../../../state/placement/ties.js";
import { startsFirst, surgeObstacle } from "../../../state/rollouts/surge.js";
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
 */
export function collectOutages(
  { project, record, createRevision }: StoredDeployment,
  source: Source,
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

  // The oldest covered outages are dropped first.
  const all = [...outages.values()];
  const uncovered = all.filter(({ isCovered }) => !isCovered).slice(0, OUTAGES_MAX);
  const covered = all.filter(({ isCovered }) => isCovered).slice(-OUTAGES_MAX);
  const kept = [...uncovered, ...covered];
  return isDeepStrictEqual(kept, record.outages ?? []) ? record.outages : kept;
}

/** Returns the facts that are noted when a container's outage is first reported. */
function firstFacts(
  project: string,
  unit: ProjectUnit,
  source: Source,
): Pick<OutageRecord, "service" | "isCovered" | "startFirst" | "refusingSince"> {
  const { service } = unit;
  const isCovered = source.reader
    .units(project)
    .filter((other) => other.service === service && isOneOf(other.role, ["container", "extra"]))
    .some((other) => other.containers.some((container) => coversFor(unit, other, container)));
  if (isCovered) return { service, isCovered };
  if (!couldStartFirst(unit, source)) return { service };

  const hasCheck = unit.containers.some(({ state }) => state?.health !== undefined);
  const declaresCheck = unit.model?.container?.health.command !== undefined;
  return { service, startFirst: hasCheck || declaresCheck ? "possible" : "needs-check" };
}

/** Tells whether a container of `other` serves the clients of `unit`. Its own successor comes too late. */
function coversFor(unit: ProjectUnit, other: ProjectUnit, { status, state }: Container): boolean {
  if (!isOneOf(status, ["healthy", "running"]) || state?.leaving || state?.awaitsPorts)
    return false;
  if (state?.outage === undefined) return true;
  return other.name !== unit.name && state.outage.refusingSince === undefined;
}

/** Tells whether a service stops first, although Compose would accept `order: start-first` for it. */
function couldStartFirst({ name, pod = name }: ProjectUnit, { view, models }: Source): boolean {
  const model = modelOf(pod, view, models);
  if (surgeObstacle(model) !== undefined || startsFirst(templateOf(pod), view)) return false;

  const hasFixedPort = attachmentOf(model)?.publishedPorts.some(({ host }) => host !== undefined);
  return !hasFixedPort && model?.fleet.conflicts.length === 0;
}

function keyOf({ container, run }: Pick<OutageRecord, "container" | "run">): string {
  return `${container} ${run}`;
}
