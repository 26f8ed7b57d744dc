import type { Client } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { concurrently } from "@flotilla/internal";
import { anonymousWarning, mayLeaveData } from "./anonymous.js";
import type { DataGroup } from "./groups.js";
import { hasStandby, standbyLosses } from "./standby-loss.js";

/** Describes the data that a failover of these services would leave behind. */
export async function failoverWarnings(
  api: Client,
  groups: readonly DataGroup[],
  services: readonly ConvertedService[],
  hasImage: (reference: string) => boolean,
): Promise<string[]> {
  const names = new Set(services.map(({ service }) => service));
  const movable = groups
    .flatMap((group) => group.services.map((member) => ({ member, group })))
    .filter(({ member }) => names.has(member.service))
    .filter(({ member, group }) => hasStandby(group) || mayLeaveData(member, group));

  const imageVolumes = new Map<string, string[]>();
  const references = new Set(movable.map(({ member }) => member.image.reference));
  await concurrently([...references].filter(hasImage), async (reference) => {
    // The image's machine may be down, which must not stop an update.
    const image = await api.images.inspect(reference).catch(() => undefined);
    imageVolumes.set(reference, Object.keys(image?.config["Volumes"] ?? {}));
  });

  return movable.flatMap(({ member, group }) => {
    const paths = imageVolumes.get(member.image.reference) ?? [];
    if (hasStandby(group)) return standbyLosses(member, group, paths);
    return anonymousWarning(member, paths) ?? [];
  });
}
