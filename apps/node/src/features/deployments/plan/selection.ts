// Decides which services a command for existing containers applies to. The rules are Docker's.

import type { ReachedContainer, ServiceSelection, Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { templateOf } from "./names.js";
import type { ProjectUnit } from "./project-reader.js";
import { conditionsOf, isLive, type ProjectState, serviceNamed } from "./project-state.js";

type State = Pick<ProjectState, "project" | "units">;

/**
 * Tells whether a command selects a service. One that names none selects the active services of the Compose
 * file, and so leaves orphans and the services of other profiles alone.
 */
export function isSelected({ services, scope }: ServiceSelection, service: string): boolean {
  return (services ?? scope?.active)?.includes(service) ?? true;
}

/** Throws NodeError `not-found` if a command names a service that is neither deployed nor in the file. */
export function refuseUnknown({ services = [], scope }: ServiceSelection, state: State): void {
  if (scope === undefined) return;
  const deployed = new Set(state.units.map(({ service }) => service));
  const known = new Set([...deployed, ...(scope.active ?? []), ...(scope.inactive ?? [])]);
  const unknown = services.find((name) => !known.has(name));
  if (unknown === undefined) return;
  throw new NodeError("not-found", `project ${state.project} has no deployed service ${unknown}`, {
    hint:
      deployed.size === 0
        ? "flotilla compose up deploys it"
        : `its services are ${[...deployed].join(", ")}`,
  });
}

/** Returns the active services that restart after these, directly or through others. */
export function followersOf(
  { services = [], scope }: ServiceSelection,
  state: ProjectState,
): string[] {
  if (scope === undefined || services.length === 0) return [];
  const rules = Object.entries(scope.restartsAfter ?? deployedRestartRules(state)).filter(
    ([service]) => isSelected({ scope }, service),
  );
  const all = new Set(services);
  // The loop also visits the services that it adds.
  for (const name of all) {
    for (const [service, after] of rules) if (after.includes(name)) all.add(service);
  }
  return [...all].filter((name) => !services.includes(name));
}

/** A pod has the rules of all its services. As in Docker, a service also follows the owner of its network. */
function deployedRestartRules(state: ProjectState): Record<string, readonly string[]> {
  const containers = state.units.filter(({ role }) => role === "container");
  const settings = state.settings();
  return Object.fromEntries(
    containers.map(({ name, service, pod, model }) => {
      const needs = conditionsOf(model).map(({ unit }) => serviceNamed(unit, state));
      const stored = settings[templateOf(pod ?? name)]?.restartsAfter ?? [];
      const owner = pod && state.units.find((unit) => unit.name === pod)?.service;
      return [
        service,
        owner ? [owner, ...stored.filter((other) => needs.includes(other))] : stored,
      ];
    }),
  );
}

/** Warns of the services that keep running because a command that names none has not selected them. */
export function omittedWarnings(selection: ServiceSelection, { units }: State): Warning[] {
  const keepsRunning = (unit: ProjectUnit): boolean =>
    unit.role === "timer" ? unit.desired === "launched" : isContainer(unit) && isLive(unit);
  const omitted = units
    .filter(
      (unit) => !selection.services && !isSelected(selection, unit.service) && keepsRunning(unit),
    )
    .map(({ service }) => service);
  const reason = "it is not an active service of the Compose file, and was not named";
  return [...new Set(omitted)].map((name) => harmless(`warning: ${name} keeps running: ${reason}`));
}

/** Returns the containers among these units that a machine may run. */
export function reachOf(units: readonly ProjectUnit[]): ReachedContainer[] {
  return units.filter(isContainer).flatMap((container) => {
    const {
      name: unit,
      shortName: name,
      shown,
      global,
      mayRunOn: machines = [],
      containers,
    } = container;
    const isReported = !global && containers.every(({ state }) => state !== undefined);
    return machines.length === 0 ? [] : { name, containerName: shown, unit, machines, isReported };
  });
}

/** Tells whether a unit runs a container, and is no template, pod or timer. */
export function isContainer({ role }: ProjectUnit): boolean {
  return isOneOf(role, ["container", "extra", "one-off"]);
}
