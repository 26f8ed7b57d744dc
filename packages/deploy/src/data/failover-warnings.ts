import type { Client } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { concurrently } from "@flotilla/internal";
import { mayFailOver, newTieNote } from "./anonymous.js";
import type { DataFacts, DataGroup } from "./groups.js";
import { hasStandby, standbyLosses } from "./standby-loss.js";

/** Describes the data that keeps these services from failing over, or that their standby lacks. */
export async function failoverWarnings(
  api: Client,
  { groups, facts }: { readonly groups: readonly DataGroup[]; readonly facts: DataFacts },
  services: readonly ConvertedService[],
  changing: readonly string[],
  hasImage: (reference: string) => boolean,
): Promise<string[]> {
  const names = new Set(services.map(({ service }) => service));
  const movable = groups
    .flatMap((group) => group.services.map((member) => ({ member, group })))
    .filter(({ member }) => names.has(member.service))
    .filter(
      ({ member, group }) =>
        hasStandby(group) || (changing.includes(member.service) && mayFailOver(member, group)),
    );

  const imageVolumes = new Map<string, string[]>();
  const references = new Set(movable.map(({ member }) => member.image.reference));
  await concurrently([...references].filter(hasImage), async (reference) => {
    // The image's machine may be down, which must not stop an update.
    const image = await api.images.inspect(reference).catch(() => undefined);
    imageVolumes.set(reference, Object.keys(image?.config["Volumes"] ?? {}));
  });

  const ofStandbys: string[] = [];
  const ofOthers: string[] = [];
  for (const { member, group } of movable) {
    const paths = imageVolumes.get(member.image.reference) ?? [];
    if (hasStandby(group)) {
      ofStandbys.push(...standbyLosses(member, group, paths));
      continue;
    }
    const warning = newTieNote(member, paths, facts);
    if (warning !== undefined) ofOthers.push(warning);
  }

  // Only a standby says that the user of a single machine plans for failovers.
  const canMove = ofOthers.length > 0 && (await hasSecondMachine(api, facts));
  return canMove ? [...ofStandbys, ...ofOthers] : ofStandbys;
}

/** A machine that is down counts, because it can return. A distant one takes over no service. */
async function hasSecondMachine(api: Client, { machines }: DataFacts): Promise<boolean> {
  if (machines.filter(({ distant }) => !distant).length > 1) return true;
  return (await api.downMachines()).some(({ distant }) => !distant);
}
