import type { Desired } from "../../state/records.js";
import { runOf, startsAgain } from "../../state/runs/run.js";
import { podOf } from "../../state/units/pods.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Registry } from "../../state/writes/registry.js";

/** The parts of the daemon that {@link bringPodUp} uses. */
export interface PodUnitsOptions {
  readonly view: ClusterView;
  readonly registry: Registry;
}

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
  if (isBehind) await registry.setDesired(pod, desired);
}
