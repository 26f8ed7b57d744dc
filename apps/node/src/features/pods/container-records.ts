/**
 * Each container of a pod is a unit of its own, with two records that follow from the pod's: its file
 * (`container-file.ts`) and its desired state (`container-state.ts`). This compares them with the stored ones.
 */
import type { UnitModel } from "@flotilla/units";
import { modelOf } from "../../state/placement/ties.js";
import type { Records, UnitRecord } from "../../state/records.js";
import { podOf } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unreadableOfUnit } from "../../state/view/unreadable.js";
import { containerFile } from "./container-file.js";
import { nextDesired } from "./container-state.js";

/** The records that one container of a pod lacks. At least one of the two is present. */
export interface ContainerChange {
  readonly name: string;
  readonly file: UnitRecord | undefined;
  readonly desired: Records["desired"] | undefined;
}

/** The records that a transaction gives a pod. If one is absent, the stored one stays. */
export interface PodRecords {
  readonly file?: UnitRecord | undefined;
  readonly desired?: Records["desired"] | undefined;
}

/** The parts of the daemon that these functions read. */
export interface PodSource {
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/** Returns the records that bring a pod's containers in line with the pod, once it has the `next` ones. */
export function containerChanges(
  pod: string,
  { view, models }: PodSource,
  next: PodRecords = {},
): ContainerChange[] {
  const podFile = next.file ?? view.units.get(pod)?.value;
  const model = podFile && models.get(pod, podFile).model;
  if (podFile === undefined || model?.pod === undefined || model.name.isTemplate) return [];

  return model.pod.containers.flatMap((container) => {
    const { name } = container.model.name;
    const stored = view.units.get(name)?.value;
    const isNameTaken = stored !== undefined && podOf(stored.content)?.unit !== pod;
    if (isNameTaken || unreadableOfUnit(view, name) !== undefined) return [];

    const wanted = containerFile(container, model, podFile, view);
    const file = wanted.content === stored?.content ? undefined : wanted;
    const desired = nextDesired(container, pod, next.desired, view);
    return file === undefined && desired === undefined ? [] : { name, file, desired };
  });
}

/** Returns the containers that are stored as a pod's, although its next file does not have them. */
export function formerContainers(
  pod: string,
  podFile: UnitRecord | undefined,
  { view, models }: PodSource,
): string[] {
  const namesIn = (model: UnitModel | undefined): string[] =>
    (model?.pod?.containers ?? []).map((container) => container.model.name.name);
  const model = podFile && models.get(pod, podFile).model;
  // A pod that this version cannot read keeps its containers.
  if (podFile !== undefined && model === undefined) return [];

  return namesIn(modelOf(pod, view, models))
    .filter((name) => podOf(view.units.get(name)?.value.content)?.unit === pod)
    .filter((name) => !namesIn(model).includes(name));
}
