/** Turns a prepared folder into the request for its deployment. */
import type { ServiceUpdate, UpRequest, WantedService } from "@flotilla/client";
import { serviceOfFolderUnit } from "@flotilla/internal/compose";
import { parseUnitName } from "@flotilla/units";
import type { PreparedFolder, WantedUnit } from "./plan/prepare.js";

/** The options of `flotilla deploy` that reach the cluster. */
export interface DeploySettings extends Pick<ServiceUpdate, "healthyMs" | "deadlineMs" | "revert"> {
  readonly forceRevert?: boolean | undefined;
  readonly checkpoint?: boolean | undefined;
}

/** The defaults of `flotilla deploy`. */
export const DEPLOY: DeploySettings = { healthyMs: 5_000, deadlineMs: 300_000, revert: true };

/** The settings of `flotilla start --replace`, which monitors no edit and undoes none. */
const REPLACE: DeploySettings = { ...DEPLOY, healthyMs: 0, revert: false };

/** Returns the request of `deploy`, after which the cluster is as a first start would leave it. */
export function deployRequest(prepared: PreparedFolder, settings: DeploySettings): UpRequest {
  const { checkpoint } = settings;
  const services = prepared.units.map((unit) => serviceOf(unit, settings));
  return { ...requestOf(prepared, services), ...(checkpoint !== undefined && { checkpoint }) };
}

/**
 * Returns the request of `start`. It waits for no health, and leaves an unedited unit as it is: with its
 * image, and running if a command has started it.
 */
export function startRequest(prepared: PreparedFolder): UpRequest {
  const services = prepared.units.map((unit): WantedService => {
    if (unit.isEdited) return serviceOf(unit, REPLACE);
    // The cluster keeps these settings for a rollback.
    return { ...serviceOf(unit, DEPLOY), ...(unit.known && { recreate: "never" }) };
  });
  return { ...requestOf(prepared, services), until: "launched" };
}

function requestOf(prepared: PreparedFolder, services: readonly WantedService[]): UpRequest {
  const { units, removed } = prepared;
  const containers = units.flatMap((unit) => unit.containers);
  return {
    action: "up",
    services,
    retire: removed.map(nameInProject),
    declared: [...units, ...containers].map((unit) => ({
      service: nameInProject(unit),
      profiles: [],
    })),
    lookUpTags: true,
  };
}

function serviceOf(unit: WantedUnit, settings: DeploySettings): WantedService {
  const { name, content, desired, containers } = unit;
  const { healthyMs, deadlineMs, revert, forceRevert } = settings;
  const { isTemplate } = parseUnitName(name);
  const idle = containers.filter(({ isStarted }) => desired === "launched" && !isStarted);
  return {
    unit: name,
    content,
    instances: isTemplate ? [] : [name],
    ...(!isTemplate && desired !== "launched" && { onDemand: true }),
    ...(idle.length > 0 && { onDemandMembers: idle.map(nameInProject) }),
    update: {
      atOnce: 1,
      surge: false,
      healthyMs: Math.ceil(healthyMs),
      deadlineMs: Math.ceil(deadlineMs),
      revert,
      ...(forceRevert && { forceRevert }),
      monitorsStarts: true,
    },
  };
}

function nameInProject({ name }: { readonly name: string }): string {
  return serviceOfFolderUnit(name);
}
