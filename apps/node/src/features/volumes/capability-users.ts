import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureDefinition } from "../feature.js";
import { isWarmingConversion } from "./conversion.js";

/** Names what depends on each of the feature's capabilities, so that `update rollback` can refuse. */
export const VOLUME_CAPABILITY_USERS: NonNullable<FeatureDefinition["capabilityUsers"]> = {
  volumes: (view) => volumesWith(view, () => true),
  "volume-links": (view) => volumesWith(view, (copy) => copy.path !== undefined),
  snapshots: (view) => volumesWith(view, (copy) => copy.snapshots === true),
  "live-conversion": warmingConversions,
  "move-precopy": warmingPrecopies,
};

/** Names the volumes with a copy that passes `test` and is not being deleted. */
function volumesWith(view: ClusterView, test: (copy: Records["volumeCopy"]) => boolean): string[] {
  const copies = [...view.records.volumeCopy];
  const matching = copies.filter(([, { value: copy }]) => test(copy) && !copy.discard);
  return matching.map(([key]) => `volume ${key.slice(0, key.lastIndexOf("@"))}`);
}

function warmingConversions(view: ClusterView): string[] {
  const moves = [...view.records.volumeMove.values()].map(({ value }) => value);
  const volumes = moves.filter(isWarmingConversion).flatMap((move) => move.volumes);
  return volumes.map(({ name }) => `the conversion of volume ${name}`);
}

function warmingPrecopies(view: ClusterView): string[] {
  const moves = [...view.records.volumeMove.values()].map(({ value }) => value);
  const warming = moves.filter((move) => move.warming && move.failure === undefined);
  const volumes = warming.flatMap((move) => move.volumes).filter(({ precopy }) => precopy);
  return volumes.map(({ name }) => `the move of volume ${name}`);
}
