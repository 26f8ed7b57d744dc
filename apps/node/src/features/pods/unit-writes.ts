import type { Desired } from "../../state/records.js";
import { runOf, startsAgain } from "../../state/runs/run.js";
import { podOf } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Registry } from "../../state/writes/registry.js";
import { containerChanges } from "./controller/container-records.js";

/** The parts of the daemon that these functions use. */
export interface PodUnitsOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly registry: Registry;
}

/** Less than the 10 s that clients wait by default. */
const CONTAINERS_MS = 5_000;

/** As with BindsTo= in systemd, starting or loading a container does the same to its pod. */
export async function bringPodUp(
  name: string,
  desired: Desired,
  options: PodUnitsOptions,
): Promise<void> {
  const { view, registry } = options;
  const pod = podOf(view.units.get(name)?.value.content)?.unit;
  if (pod === undefined || desired === "inactive") return;
  const state = view.desired.get(pod)?.value.state ?? "inactive";
  const isBehind =
    desired === "loaded"
      ? state === "inactive"
      : state !== "launched" || startsAgain(runOf(view, pod));
  if (!isBehind) return;
  await registry.setDesired(pod, desired);
  await untilContainersFollow(pod, options);
}

/** Waits briefly for the leader to update a pod's containers, so that the caller can go on to read them. */
export function untilContainersFollow(
  pod: string,
  { view, models }: PodUnitsOptions,
): Promise<void> {
  const isDone = (): boolean => containerChanges(pod, view, models).length === 0;
  if (isDone()) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      stopListening();
      resolve();
    };
    const timer = setTimeout(end, CONTAINERS_MS).unref();
    const stopListening = view.onChange(() => isDone() && end());
  });
}
