import { isTemporaryPath } from "@flotilla/internal";
import type { StoredData } from "../../state/placement/placement-constraint.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { keptCopies } from "./copies.js";
import { hasActiveStandby } from "./placement.js";
import { uploadsAtHome } from "./written-uploads.js";

/** Lists the volumes that hold data, written uploads, users' snapshots, and the homes of units. */
export function storedVolumes(view: ClusterView): StoredData[] {
  const { volume, sticky } = view.records;
  const copies = keptCopies(view).flatMap((copy): StoredData[] => {
    const { name, id, machine, unit, destination = "", empty } = copy;
    if (unit !== undefined) {
      const isHome = view.units.has(unit) && sticky.get(unit)?.value.machine === machine;
      if ((empty && !isHome) || isTemporaryPath(destination)) return [];
      const path = destination.replaceAll(/\p{Cc}/gu, "?");
      return [{ machine, unit, what: `the anonymous volume of ${unit} at ${path}` }];
    }
    const home = volume.get(name)?.value;
    const isInEffect = home?.id === id && home.machine === machine;
    const followsDrain = isInEffect && hasActiveStandby(view, name);
    const what = `${isInEffect ? "" : "a copy of "}volume ${name}`;
    return [{ machine, what, isUnused: !isInEffect, ...(followsDrain && { followsDrain }) }];
  });
  const homes = [...sticky].flatMap(([unit, { value }]) =>
    view.units.has(unit) && !value.anonymous
      ? [{ machine: value.machine, what: `the data of ${unit}` }]
      : [],
  );
  const snapshots = [...view.records.volumeSnapshots].flatMap(([machine, { value }]) =>
    value.volumes.map((name) => ({
      machine,
      what: `a snapshot of volume ${name}`,
      isUnused: true,
      hint: `flotilla volume snapshot ls ${name} lists its snapshots, and flotilla volume snapshot rm ID deletes one`,
    })),
  );
  const uploads = uploadsAtHome(view).map(({ machine, unit, directory }) => {
    const path = directory.replaceAll(/\p{Cc}/gu, "?");
    const hint = `copy the files that you need from ${path}, then delete that directory`;
    const what = `the writes of ${unit} to an upload`;
    return { machine, what, unit, ...(!view.units.has(unit) && { hint }) };
  });
  return [...copies, ...uploads, ...homes, ...snapshots];
}
