/**
 * A *conversion* puts a plain volume on btrfs, by a move to its own machine. Its units restart once:
 *
 * 1. The leader records the move as `warming` as soon as a rollout brings a file that asks for snapshots,
 *    and holds that rollout back (`Converter`).
 * 2. The machine copies the volume while its units run, and reports `precopied` (`convertLive`).
 * 3. The rollout continues. Once a unit has the new file, the leader ends the warming, which stops the units.
 * 4. The machine copies the last changes, syncs, and reports the new copy. The leader switches to it.
 *
 * The plain copy is only read, and stays in effect until the switch. After a crash, the copy starts again.
 */

import type { ClusterView } from "../../state/view/cluster-view.js";
import type { VolumeMove } from "./placement.js";
import { isReportedPrecopied } from "./precopy/warming.js";

/** Returns the volumes of a move that stay on their machine, and are copied to btrfs. */
export function convertedBy({ to, volumes }: VolumeMove): VolumeMove["volumes"] {
  return volumes.filter(
    ({ fetch, previous, relocation }) => fetch && !relocation && previous?.machine === to,
  );
}

/** Tells whether a move is a conversion whose units still run. Other moves warm for a standby or a precopy. */
export function isWarmingConversion({ warming, failure, volumes }: VolumeMove): boolean {
  if (!warming || failure !== undefined) return false;
  return !volumes.some(({ snapshot, precopy }) => snapshot || precopy);
}

/** Tells whether the units of a conversion gain nothing by running longer. */
export function isPrecopied(view: ClusterView, move: VolumeMove): boolean {
  return convertedBy(move).every((volume) => isReportedPrecopied(view, volume));
}
