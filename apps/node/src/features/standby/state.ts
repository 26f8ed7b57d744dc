import { wasRemoved } from "../../state/membership/roster.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { leaseNames } from "./records.js";
import { currentProgress, type VolumeState } from "./rules.js";

/** Returns what the view shows of a volume, or undefined if one of its records is missing or unreadable. */
export function stateOf(view: ClusterView, name: string): VolumeState | undefined {
  const { records } = view;
  const home = records.volume.get(name)?.value;
  if (home === undefined || view.isUnreadable("standbyReport", home.machine)) return undefined;
  const reported = records.standbyReport.get(home.machine)?.value.volumes;
  const [id, record] =
    [...records.volumeMove].find(
      ([, { value }]) => !value.failure && value.volumes.some((one) => one.name === name),
    ) ?? [];
  return {
    home,
    progress: currentProgress(home, reported?.find((one) => one.name === name)?.progress),
    isLeased: leaseNames(home.machine).some((lease) => !view.isAbsent("volumeLease", lease)),
    move: id === undefined || record === undefined ? undefined : { ...record.value, id },
  };
}

/** Returns the machine of a volume's standby, unless that has left the cluster. */
export function standbyMachine(view: ClusterView, home: Records["volume"]): string | undefined {
  const { machine } = home.standby ?? {};
  return machine && !view.machines.has(machine) && wasRemoved(view, machine) ? undefined : machine;
}

/** The reason with which a standby fails a promotion. */
export const SNAPSHOT_MISSING = "its snapshot is missing";

/** Tells whether a recent failover found no snapshot on the standby. Repeating it is of no use. */
export function hasLostSnapshot(view: ClusterView, name: string): boolean {
  return [...view.records.volumeMove.values()].some(
    ({ value: { failure, volumes } }) =>
      failure?.reason.endsWith(SNAPSHOT_MISSING) && volumes.some((one) => one.name === name),
  );
}

/** Returns the names of the volumes that have a standby setting, optionally those of one primary. */
export function standbyVolumes(view: ClusterView, primary?: string): string[] {
  const names: string[] = [];
  for (const [name, { value }] of view.records.volume) {
    if (value.standby && (primary ?? value.machine) === value.machine) names.push(name);
  }
  return names;
}

/** Milliseconds since the epoch. A change of the system's clock does not affect it. */
export function steadyNow(): number {
  return Math.floor(performance.timeOrigin + performance.now());
}
