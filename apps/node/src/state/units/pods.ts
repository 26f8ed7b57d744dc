import { splitPins } from "@flotilla/client/internal";
import { parseUnitName, type UnitModel } from "@flotilla/units";
import { podNameOf } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { unreadableOfUnit } from "../view/unreadable.js";
import { instancesOf } from "./instances.js";
import { parseUnit } from "./unit-models.js";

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

/**
 * Tells whether a container, or an instance of a template, is in a launched pod and lacks its records. That
 * lasts a moment if they could not be written with the pod, as when the same transaction has deleted them.
 */
export function awaitsRecords(unit: string, view: ClusterView): boolean {
  const lacksRecords = (container: string): boolean => {
    if (unreadableOfUnit(view, container) !== undefined) return false;
    const content = view.units.get(container)?.value.content;
    return content === undefined || isLeftOver(content, view);
  };
  // A pod's file names its containers, so most need no parsing.
  const { prefix } = parseUnitName(unit);
  return view.units.entries().some(([pod, { value }]) => {
    if (podNameOf(pod) === undefined || !value.content.includes(prefix)) return false;
    if (view.desired.get(pod)?.value.state !== "launched") return false;
    const containers = parseUnit(pod, value.content).model?.pod?.containers ?? [];
    return containers
      .map(({ model }) => model.name)
      .some(({ name, template }) => (name === unit || template === unit) && lacksRecords(name));
  });
}

/** Returns the field that makes a write of a unit's desired state a new request, if the unit is a pod. */
export function newRequest(unit: string, id: string): Pick<Records["desired"], "request"> {
  return podNameOf(unit) === undefined ? {} : { request: id };
}

/** Tells whether a pod's containers have all been stopped, as by `compose stop`. The pod stays launched. */
export function hasStoppedContainers(model: UnitModel | undefined, view: ClusterView): boolean {
  if (model?.pod === undefined) return false;
  return model.pod.containers.every(
    ({ model: { name } }) => view.desired.get(name.name)?.value.state !== "launched",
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
