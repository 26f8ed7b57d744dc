import type { LocalMount } from "@flotilla/client";
import type { FeatureContext } from "../feature.js";

/** A local path that containers mount in place of its upload. */
export interface MountInEffect extends LocalMount {
  readonly machine: string;
  readonly units: readonly string[];
}

/** Lists the local paths of all machines that have a container with the last upload of them. */
export function mountsInEffect({
  view,
  models,
}: Pick<FeatureContext, "view" | "models">): MountInEffect[] {
  return [...view.records.localPaths].flatMap(([key, { value }]) => {
    const [project, machine = ""] = key.split("/");
    return value.mounts.flatMap((mount) => {
      const units = [...view.scheduledOn(machine).keys()].filter((unit) => {
        const file = view.units.get(unit)?.value;
        if (!file?.content.includes(mount.storedAs)) return false;
        const { compose } = models.get(unit, file);
        return compose?.project === project && compose?.service === mount.service;
      });
      return units.length === 0 ? [] : { ...mount, machine, units };
    });
  });
}
