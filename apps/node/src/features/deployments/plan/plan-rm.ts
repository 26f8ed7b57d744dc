import type { Consequence, RemoveRequest, Warning } from "@flotilla/client";
import { consequence, harmless } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import { templateOf } from "./names.js";
import { addRemovals, anonymousVolumesOf, withPodContainers } from "./plan-removal.js";
import type { Program } from "./program.js";
import { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import { conditionsOf, isAtRest, isCompleted, type ProjectState } from "./project-state.js";
import { isContainer, isSelected, reachOf, refuseUnknown } from "./selection.js";

/** Plans `rm`, which removes stopped containers, and the services that then have none. */
export function planRm(request: RemoveRequest, state: ProjectState): Program {
  const builder = new ProgramBuilder({});
  refuseUnknown(request, state);
  const containers = state.units.filter(isContainer);
  const chosen = containers.filter(
    (unit) =>
      isSelected(request, unit.service) &&
      (request.units?.includes(unit.name) ?? true) &&
      isStopped(unit, state),
  );

  // A stopped container stays if one that is not removed needs it. Unless it is named, it is no leftover.
  const replicas = containers.filter(({ role }) => role !== "one-off");
  const staying = replicas.filter((unit) => !chosen.includes(unit));
  const warnings: Warning[] = [];
  const undone: Consequence[] = [];
  const isNamed = request.services !== undefined || request.units !== undefined;
  const removable: ProjectUnit[] = [];
  for (const unit of chosen) {
    const reason = whyKept(unit, staying);
    if (reason === undefined) removable.push(unit);
    else if (isNamed) undone.push(notRemoved(unit, reason));
    else warnings.push(harmless(`warning: ${unit.shown} is kept: ${reason}`));
  }

  // A container takes its pod with it, and a service's last one also its template and timer.
  const keptServices = replicas
    .filter((unit) => !removable.includes(unit))
    .map(({ service }) => service);
  const emptiedServices = replicas
    .map(({ service }) => service)
    .filter((service) => !keptServices.includes(service));
  const destroyedNames = removable.map(({ name, pod }) => pod ?? name);
  const isLeftOver = ({ role, pod, service }: ProjectUnit): boolean =>
    isOneOf(role, ["template", "timer"]) && !pod && emptiedServices.includes(service);
  const destroyed = state.units.filter(
    (unit) => destroyedNames.includes(unit.name) || isLeftOver(unit),
  );
  const removed = withPodContainers(destroyed, state);
  addRemovals(builder, removed, state, keptServices);

  const volumes = request.volumes ? anonymousVolumesOf(removed, state) : [];
  if (removed.length > 0) builder.cleanUp(volumes);
  return builder.build({
    volumes,
    warnings,
    reaches: reachOf(removed),
    ...(undone.length > 0 && { undone }),
  });
}

function notRemoved({ shown }: ProjectUnit, reason: string): Consequence {
  const hint = "also stop and name the containers that need it";
  return consequence("not-removed", shown, `cannot remove ${shown}: ${reason}`, hint);
}

function isStopped(unit: ProjectUnit, { units }: ProjectState): boolean {
  // A scheduled job is between two runs, not stopped.
  const isScheduled = units.some(
    (other) =>
      other.service === unit.service && other.role === "timer" && other.desired === "launched",
  );
  if (isScheduled && unit.role !== "one-off") return false;
  return unit.containers.every(isAtRest);
}

/** Returns the reason why a stopped container cannot be removed, if there is one. */
function whyKept(unit: ProjectUnit, staying: readonly ProjectUnit[]): string | undefined {
  const podMember = staying.find(({ pod }) => pod !== undefined && pod === unit.pod);
  if (podMember !== undefined) return `it is removed only with ${podMember.shown}`;

  const dependant = staying.find(({ model }) =>
    conditionsOf(model).some((condition) => condition.unit === templateOf(unit.name)),
  );
  const isNeeded = dependant !== undefined && isCompleted(unit);
  return isNeeded ? `${dependant.shown} needs it to start` : undefined;
}
