import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { settingsIn } from "@flotilla/units/internal";
import type { UnitGroup } from "../../projects/index.js";

/** Warns of each unit whose mounted files have changed since a revision. It would run on the edited ones. */
export function editedMountWarnings(
  restored: readonly UnitGroup[],
  deployed: readonly UnitGroup[],
): Warning[] {
  return restored.flatMap((group) => {
    const earlier = digestsOf(group);
    const present = digestsOf(deployed.find(({ name }) => name === group.name));
    if (earlier === "" || present === "" || earlier === present) return [];
    return harmless(
      `warning: ${group.name} mounts files in place that were edited since, and runs with those edits\n` +
        "  hint: restore the files first, above all the script of a migration",
    );
  });
}

/** Returns the digests of the configuration that a folder's unit and its containers mount in place. */
function digestsOf(group: UnitGroup | undefined): string {
  const settings = group ? settingsIn(group.definition, "other") : [];
  return settings.flatMap(({ key, value }) => (key === "Mounted" ? value : [])).join();
}
