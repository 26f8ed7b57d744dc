import { splitPins } from "@flotilla/client";
import { podNameOf, type UnitModel } from "@flotilla/units";
import { NodeError } from "../errors.js";
import type { ClusterView } from "./cluster-view.js";
import { instancesOf } from "./instances.js";
import { parseUnit } from "./unit-models.js";
import { unreadableOfUnit } from "./unreadable.js";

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

/** Tells whether a pod's containers have all been stopped, as by `compose stop`. The pod stays launched. */
export function hasStoppedContainers(model: UnitModel | undefined, view: ClusterView): boolean {
  if (model?.pod === undefined) return false;
  const podRevision = view.desired.get(model.name.name)?.modRevision ?? 0;
  return model.pod.containers.every((container) => {
    const own = view.desired.get(container.model.name.name);
    // An older record is about to take the pod's state.
    return own !== undefined && own.modRevision >= podRevision && own.value.state !== "launched";
  });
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

/** Throws NodeError if a unit cannot get this file, because of a pod that it belongs to or defines. */
export function checkPodChange(name: string, content: string, view: ClusterView): void {
  refusePodContainer(name, view);
  if (podNameOf(name) === undefined) return;
  for (const pod of [name, ...(name.includes("@.") ? instancesOf(name, view) : [])]) {
    for (const { model } of parseUnit(pod, content).model?.pod?.containers ?? []) {
      const taken = view.units.get(model.name.name)?.value.content;
      const owner = podOf(taken)?.unit;
      if (taken === undefined || owner === pod || (owner && !view.units.has(owner))) continue;
      const message = `cannot add ${model.name.name} to ${podNameOf(pod)}: the cluster has another unit of that name`;
      throw new NodeError("unit-differs", message, {
        hint: `rename the container, or run flotilla destroy ${owner ?? model.name.name} first`,
      });
    }
  }
}
