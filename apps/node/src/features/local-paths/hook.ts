import { stat } from "node:fs/promises";
import { messageOf } from "@flotilla/internal";
import type { PreparationHook, PreparationRequest, Prepared } from "@flotilla/supervisor";
import { parseUnit } from "../../state/units/unit-models.js";
import type { FeatureContext } from "../feature.js";
import type { EditTracker } from "./edits.js";
import { type MountInPlace, mountsInPlace } from "./in-place.js";

/** Mounts a container's overrides, and has the tracker follow all of its paths in place. */
export function localPathsHook(
  { view, machineId, log }: Pick<FeatureContext, "view" | "machineId" | "log">,
  tracker: EditTracker,
): PreparationHook {
  async function provide(request: PreparationRequest, step: "record" | "adopt"): Promise<Prepared> {
    const { name: unit, content, filesOnly } = request;
    const parsed = parseUnit(unit, content);
    const mounts = mountsInPlace(view, machineId, parsed, content);

    if (parsed.compose && mounts.length > 0 && !parsed.isOneOff && !filesOnly) {
      // A full disk must not keep the container from starting.
      await tracker[step]({ ...parsed.compose, unit }, mounts).catch((error: unknown) => {
        log.warn({ unit, reason: messageOf(error) }, "cannot save the versions of mounted paths");
      });
    }
    return mountOverrides(mounts.filter(({ volume }) => volume === undefined));
  }

  return {
    name: "local paths",
    applies: (model) => model.container !== undefined,
    prepare: (request) => provide(request, "record"),
    adopt: (request) => provide(request, "adopt"),
    release: (unit) => tracker.forget(unit),
  };
}

/** Replaces uploads with their paths. If a path is missing, its upload serves: a backup of 0.5.0 has no more. */
async function mountOverrides(overrides: readonly MountInPlace[]): Promise<Prepared> {
  const replacements = [];
  for (const { path, target, readOnly } of overrides) {
    const exists = await stat(path).then(Boolean, () => false);
    if (exists) replacements.push({ source: path, destination: target, readOnly });
  }
  return { replacements };
}
