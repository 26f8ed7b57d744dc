import type { ContainerStatus, ServiceUpdate } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import { conditionsOf } from "../../../state/ordering/start-conditions.js";
import { isOnDemand, type ServiceSettings } from "../../projects/index.js";
import type { Container, ProjectUnit } from "./project-reader.js";

export { conditionsOf };

/** Everything that the planner knows about the cluster. */
export interface ProjectState {
  readonly project: string;
  readonly units: readonly ProjectUnit[];
  /** The volumes that the project owns, each with its units if it is anonymous. */
  readonly volumes: ReadonlyMap<string, readonly string[]>;
  /** Returns the digest that an image reference names now. */
  digestOf(reference: string): string | undefined;
  /** Returns an ID of the data that a volume has now. */
  dataIdOf(volume: string): string;
  /** Returns the machine that has a volume, if any does yet. */
  homeOf(volume: string): { readonly name: string; readonly isUp: boolean } | undefined;
  /** Returns the name of the machine that went down with a unit, unless that runs elsewhere. */
  lostMachineOf(unit: string): string | undefined;
  /** Returns the bounds that were set for a template through the API. */
  boundsOf(template: string): { readonly min: number; readonly max: number } | undefined;
  /** Returns the declared settings of the services, by template or global unit. */
  settings(): Readonly<Record<string, ServiceSettings>>;
  /** Returns the file that a rollout in progress gives to a template or unit. */
  incomingFile(unit: string): UnitDefinition | undefined;
  /** Absent if no service may change in place. */
  readonly inPlace?: InPlaceFacts;
}

/** The facts besides its files that decide whether a service can change in place. */
export interface InPlaceFacts {
  /** The caller is limited to the project, so the containers that it deploys are confined. */
  readonly isCallerLimited: boolean;
  isOnBtrfs(volume: string): boolean;
}

/** The defaults of Compose's `update_config`. */
export const DEFAULT_UPDATE: ServiceUpdate = {
  atOnce: 1,
  healthyMs: 2_000,
  deadlineMs: 300_000,
  revert: true,
  surge: false,
};

/** Tells whether a unit has a container with one of these statuses. */
export function hasStatus(unit: ProjectUnit, ...statuses: ContainerStatus[]): boolean {
  return unit.containers.some(({ status }) => statuses.includes(status));
}

/** Tells whether a container does not run and is not about to. */
export function isAtRest({ status }: Container): boolean {
  return isOneOf(status, ["stopped", "exited", "completed", "failed"]);
}

/** Tells whether any container of a unit runs or is about to. */
export function isLive({ containers }: ProjectUnit): boolean {
  return !containers.every(isAtRest);
}

/** Tells whether a unit is a job that has done its work. */
export function isCompleted(unit: ProjectUnit): boolean {
  return hasStatus(unit, "completed");
}

/** Tells whether a container is at rest, and has not completed. */
export function isDown({ containers }: ProjectUnit): boolean {
  return containers.some((container) => isAtRest(container) && container.status !== "completed");
}

/** Tells whether a stop has an effect on a container. A completed job keeps its result for its dependants. */
export function isStoppable({ status }: Container): boolean {
  return status !== "stopped" && status !== "completed";
}

/** Returns the unit under whose name a unit's file is deployed. A pod's file has its containers. */
export function groupWithPod({ group, pod }: ProjectUnit, units: readonly ProjectUnit[]): string {
  if (pod === undefined) return group;
  return units.find(({ name }) => name === pod)?.group ?? group;
}

/** Returns a project as it is once these units have been stopped. */
export function withStopped(state: ProjectState, stopped: readonly ProjectUnit[]): ProjectState {
  const units = state.units.map((unit): ProjectUnit => {
    if (!stopped.includes(unit)) return unit;
    const containers = unit.containers.map((container) => ({
      ...container,
      status: "stopped" as const,
    }));
    return { ...unit, desired: "loaded", containers };
  });
  return { ...state, units };
}

/** Tells whether the last deployment has loaded a unit without starting it. */
export function isDeployedOnDemand(unit: ProjectUnit, state: ProjectState): boolean {
  return isOnDemand(unit.service, state.settings()[groupWithPod(unit, state.units)]);
}

/** Returns the deployed service that a start condition names. */
export function serviceNamed(unit: string, { units }: ProjectState): string | undefined {
  return units.find(({ group, role }) => role !== "one-off" && group === unit)?.service;
}

/** Returns the deployed services that start before a unit, and stop after it. */
export function servicesBefore(model: UnitModel | undefined, state: ProjectState): string[] {
  const awaited = conditionsOf(model).map(({ unit }) => unit);
  const names = [awaited, model?.unit.after ?? [], model?.timer?.unit ?? []].flat();
  return names.flatMap((unit) => serviceNamed(unit, state) ?? []);
}

/**
 * Sorts items so that each comes after those that it needs, and otherwise keeps their order. Files
 * from different deployments can form a cycle, in which one item comes too early.
 */
export function inDependencyOrder<T>(items: readonly T[], needs: (item: T) => readonly T[]): T[] {
  const seen = new Set<T>();
  const ordered: T[] = [];
  const visit = (item: T): void => {
    if (seen.has(item) || !items.includes(item)) return;
    seen.add(item);
    for (const other of needs(item)) visit(other);
    ordered.push(item);
  };
  for (const item of items) visit(item);
  return ordered;
}
