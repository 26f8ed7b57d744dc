import { splitPins } from "@flotilla/client/internal";
import type { UnitModel } from "@flotilla/units";
import { podNameOf } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import { modelOf } from "../placement/ties.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { unreadableOfUnit } from "../view/unreadable.js";
import { instancesOf } from "./instances.js";
import { parseUnit, type UnitModels } from "./unit-models.js";

/** The version of a pod that a container's record was made from. */
export interface PodVersion {
  readonly unit: string;
  readonly hash: string;
}

/** Followed by the pod's name, it is the key of the pin that holds the pod's hash. */
export const POD_PIN = "pod:";

/** Returns the pod that a stored unit file is a container of. */
export function podOf(content: string | undefined): PodVersion | undefined {
  if (!content?.includes(POD_PIN)) return undefined;
  const pin = Object.entries(splitPins(content).pins).find(([key]) => key.startsWith(POD_PIN));
  return pin && { unit: pin[0].slice(POD_PIN.length), hash: pin[1] };
}

/** Returns a unit's model, followed by those of its containers if it is a pod. */
export function withContainers(model: UnitModel): readonly UnitModel[] {
  return [model, ...(model.pod?.containers.map((container) => container.model) ?? [])];
}

/** Tells whether a container's file belongs to a pod that has since changed or was destroyed. */
export function isLeftOver(content: string, view: ClusterView): boolean {
  const pod = podOf(content);
  if (pod === undefined || unreadableOfUnit(view, pod.unit) !== undefined) return false;
  return view.units.get(pod.unit)?.value.hash !== pod.hash;
}

/** Returns the ID of a pod's last request. A record of an earlier release has only the state and the run. */
export function requestOf({ state, run = "", request = "" }: Records["desired"]): string {
  return `${state}/${run}/${request}`;
}

/**
 * Tells whether a container has followed its pod's last request, so that its desired state is its own.
 * A record that was written after the request has followed it too, and gets the ID from the leader.
 */
export function followsPod(container: string, pod: string, view: ClusterView): boolean {
  const [own, asked] = [view.desired.get(container), view.desired.get(pod)];
  if (own === undefined || asked === undefined) return own !== undefined;
  return own.value.follows === requestOf(asked.value) || own.modRevision >= asked.modRevision;
}

/** Tells whether a container has yet to follow its pod's last request. A write of its record would drop that. */
export function isBehindPod(unit: string, view: ClusterView): boolean {
  const pod = podOf(view.units.get(unit)?.value.content)?.unit;
  return pod !== undefined && !followsPod(unit, pod, view);
}

/**
 * Tells whether a container, or an instance of a template, is in a launched pod and has outdated
 * records. The leader updates them a moment after the pod's. Until then, it looks missing or stopped.
 */
export function isPendingContainer(unit: string, view: ClusterView, models: UnitModels): boolean {
  const isLaunchedPod = (name: string): boolean =>
    podNameOf(name) !== undefined && view.desired.get(name)?.value.state === "launched";
  const lagsBehind = (container: string, pod: string): boolean => {
    if (unreadableOfUnit(view, container) !== undefined) return false;
    const content = view.units.get(container)?.value.content;
    if (content === undefined || isLeftOver(content, view)) return true;
    return podOf(content)?.unit === pod && !followsPod(container, pod, view);
  };
  return [...view.units.keys()].filter(isLaunchedPod).some((pod) => {
    const containers = modelOf(pod, view, models)?.pod?.containers ?? [];
    return containers
      .map(({ model }) => model.name)
      .filter(({ name, template }) => name === unit || template === unit)
      .some(({ name }) => lagsBehind(name, pod));
  });
}

/** Returns the field that makes a write of a unit's desired state a new request, if the unit is a pod. */
export function newRequest(unit: string, id: string): Pick<Records["desired"], "request"> {
  return podNameOf(unit) === undefined ? {} : { request: id };
}

/** Returns the containers that have followed their pod's last request, but have yet to store its ID. */
export function unconfirmedContainers(model: UnitModel | undefined, view: ClusterView): string[] {
  const pod = model?.name.name ?? "";
  const asked = view.desired.get(pod)?.value;
  return (model?.pod?.containers ?? [])
    .map((container) => container.model.name.name)
    .filter((name) => asked && view.desired.get(name)?.value.follows !== requestOf(asked))
    .filter((name) => followsPod(name, pod, view) && !unreadableOfUnit(view, name));
}

/** Tells whether a pod's containers have all been stopped, as by `compose stop`. The pod stays launched. */
export function hasStoppedContainers(model: UnitModel | undefined, view: ClusterView): boolean {
  if (model?.pod === undefined) return false;
  return model.pod.containers.every(
    ({ model: { name } }) =>
      followsPod(name.name, model.name.name, view) &&
      view.desired.get(name.name)?.value.state !== "launched",
  );
}

/** Throws NodeError if a unit is a container of a pod, which only that pod's file can change. */
export function refusePodContainer(name: string, view: ClusterView): void {
  const pod = podOf(view.units.get(name)?.value.content)?.unit;
  if (pod === undefined || !view.units.has(pod)) return;
  const file = podNameOf(pod) ?? pod;
  throw new NodeError("unit-differs", `cannot change ${name}: it is a container of ${file}`, {
    hint: `deploy or destroy ${file}; that applies to all of its containers`,
  });
}

/**
 * Throws NodeError if a unit cannot get this file, because of a pod that it belongs to or defines.
 * The same transaction rewrites or destroys the `replaced` units, so they are no obstacle.
 */
export function checkPodChange(
  name: string,
  content: string,
  view: ClusterView,
  replaced: ReadonlySet<string> = new Set(),
): void {
  const present = podOf(view.units.get(name)?.value.content)?.unit;
  if (present !== undefined && !replaced.has(present)) refusePodContainer(name, view);
  if (podNameOf(name) === undefined) return;
  for (const pod of [name, ...(name.includes("@.") ? instancesOf(name, view) : [])]) {
    for (const { model } of parseUnit(pod, content).model?.pod?.containers ?? []) {
      const taken = view.units.get(model.name.name)?.value.content;
      const owner = podOf(taken)?.unit;
      if (taken === undefined || owner === pod || (owner && !view.units.has(owner))) continue;
      if (replaced.has(owner ?? model.name.name)) continue;
      const message = `cannot add ${model.name.name} to ${podNameOf(pod)}: the cluster has another unit of that name`;
      throw new NodeError("unit-differs", message, {
        hint: `rename the container, or run flotilla destroy ${owner ?? model.name.name} first`,
      });
    }
  }
}
