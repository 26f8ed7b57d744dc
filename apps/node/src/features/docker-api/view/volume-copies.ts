import { resolve } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import type { FeatureContext } from "../../feature.js";
import { listVolumes } from "../../volumes/index.js";

/** Lists the copies of all volumes. Each one on this machine has a `path`, also if it is no link. */
export function volumeCopies(
  source: Pick<FeatureContext, "view" | "models" | "directory" | "machineId">,
): VolumeInfo[] {
  return listVolumes(source).map((copy) => {
    if (copy.machine !== source.machineId) return copy;
    return {
      ...copy,
      path: copy.path ?? resolve(source.directory.path, "volumes", copy.name, copy.id),
    };
  });
}
