import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { UnitGroup } from "../../projects/index.js";

/** A folder's unit has this digest of the configuration that it mounts in place. */
const MOUNTED = /^Mounted=.*$/gm;

/** Warns of each unit whose mounted files have changed since a revision. It would run on the edited ones. */
export function editedMountWarnings(
  restored: readonly UnitGroup[],
  deployed: readonly UnitGroup[],
): Warning[] {
  const digestsOf = (group: UnitGroup | undefined): string | undefined =>
    group?.content.match(MOUNTED)?.join();

  return restored.flatMap((group) => {
    const earlier = digestsOf(group);
    const present = digestsOf(deployed.find(({ name }) => name === group.name));
    if (earlier === undefined || present === undefined || earlier === present) return [];
    return harmless(
      `warning: ${group.name} mounts files in place that were edited since, and runs with those edits\n` +
        "  hint: restore the files first, above all the script of a migration",
    );
  });
}
