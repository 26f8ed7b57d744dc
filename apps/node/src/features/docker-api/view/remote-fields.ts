import type { ClusterView } from "../../../state/view/cluster-view.js";

/** The fields of an inspection that only the container's machine can determine. */
export interface RemoteFields {
  readonly Runtime: string | undefined;
  readonly AppArmorProfile: string | undefined;
  readonly FailingStreak: number | undefined;
}

/** Returns the fields that follow from another machine's records. An unknown one is undefined. */
export function remoteFields(
  view: Pick<ClusterView, "machines" | "states">,
  unit: string,
  machine: string,
): RemoteFields {
  const host = view.machines.get(machine)?.value.containerHost;
  return {
    Runtime: host?.runtime,
    AppArmorProfile: host?.hasAppArmor === false ? "" : undefined,
    FailingStreak: view.states.get(unit)?.get(machine)?.value.failingStreak,
  };
}
