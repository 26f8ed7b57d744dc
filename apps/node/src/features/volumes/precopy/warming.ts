import { launchOf } from "../../../state/runs/launch.js";
import { holdsNothing, runOf } from "../../../state/runs/run.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { copyKey } from "../copies.js";
import { activeMove, type DataGroup, type VolumeMove } from "../placement.js";

type MovedVolume = VolumeMove["volumes"][number];

/** Marks the volumes of a move that go to another machine as archives, if that shortens a stop. */
export function withPrecopies(view: ClusterView, move: VolumeMove): VolumeMove {
  const isInUse = move.units.some(
    (unit) => launchOf(view, unit) !== undefined && !holdsNothing(runOf(view, unit)),
  );
  if (!isInUse) return move;

  const volumes = move.volumes.map((volume) => {
    const isArchived = volume.fetch && !volume.snapshot && volume.previous?.machine !== move.to;
    return isArchived ? { ...volume, precopy: true } : volume;
  });
  return { ...move, volumes };
}

/**
 * Tells whether a unit that starts on a machine would create a volume which its move does not copy. The
 * move has listed its volumes before it began to warm.
 */
export function wouldStayBehind(view: ClusterView, unit: DataGroup, machine: string): boolean {
  const move = activeMove(view, unit);
  if (move === undefined || move.to === machine) return false;
  const copied = move.volumes.filter(({ fetch }) => fetch).map(({ name }) => name);
  return unit.volumes.some((name) => !copied.includes(name));
}

/** Tells whether the units of a move run only because of precopies. The feature `standby` ends the other warmings. */
export function warmsOnlyForPrecopies({ warming, volumes }: VolumeMove): boolean {
  if (!warming || volumes.some(({ snapshot }) => snapshot)) return false;
  return volumes.some(({ precopy }) => precopy);
}

/** Tells whether the target of a move is still copying a volume that is in use. */
export function awaitsPrecopy(view: ClusterView, { volumes }: VolumeMove): boolean {
  return volumes.some((volume) => volume.precopy && !isReportedPrecopied(view, volume));
}

/** Tells whether a volume's new copy gains nothing if its units run longer. */
export function isReportedPrecopied(
  view: ClusterView,
  { name, id, previous }: MovedVolume,
): boolean {
  if (previous === undefined) return false;
  const original = copyKey({ name, id: previous.id }, previous.machine);
  return view.records.volumeCopy.get(original)?.value.precopied === id;
}
