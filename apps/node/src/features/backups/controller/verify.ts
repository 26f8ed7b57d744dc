import type { Report } from "../../../api/job-stream.js";
import { NodeError } from "../../../errors.js";
import { openRestic } from "../credentials.js";
import { recordOfDamage, VERIFY } from "../damage.js";
import { CLUSTER, listItems } from "../items.js";
import { checkData } from "../restic/check.js";
import type { Damage } from "../restic/damage-messages.js";
import { isAmong, listSnapshots, type Snapshot } from "../restic/snapshots.js";
import { refuseInTrial, requireSettings } from "../settings.js";
import type { Director } from "./director.js";

/** Reads all data in the repository back, and checks that it has each item's last backup. */
export async function verify(director: Director, report: Report): Promise<void> {
  const { view, operations } = director;
  refuseInTrial(view);
  const { credentials, repository } = requireSettings(view);
  const intent = { type: "verify", credentials, machines: [], results: [VERIFY] };
  await operations.run(intent, report, async ({ signal, report, record, startedAt }) => {
    await using restic = await openRestic(director, credentials, "owner", signal);
    const present = await listSnapshots(restic, signal);
    for (const { key, name } of [{ key: CLUSTER, name: "the cluster" }, ...listItems(director)]) {
      const { snapshot, at } = view.records.backupResult.get(key)?.value.last ?? {};
      if (snapshot === undefined) continue;
      // restic's commands change IDs, and a restore on another machine changes a path's key.
      const isLast = (one: Snapshot): boolean =>
        isAmong(one, [snapshot]) || (one.time === at && (one.item === key || one.path === name));
      if (present.some(isLast)) continue;
      throw new NodeError("failed", `${repository} has lost the last backup of ${name}`, {
        hint: "find out what deleted it, and run flotilla backup run",
      });
    }

    const found = await checkData(restic, signal, (text) => report({ type: "status", text }));
    if (found === undefined) return await record(VERIFY, { last: { at: startedAt } });

    const damage = await recordOfDamage(restic, repository, found, { signal, startedAt });
    const error = `repository ${repository} is damaged: ${summaryOf(found)}`;
    await record(VERIFY, { error, damage });
    throw new NodeError("failed", error, { hint: damage.steps });
  });
}

function summaryOf({ corruptPacks, truncatedPacks, lostPacks }: Damage): string {
  const count = corruptPacks.length + truncatedPacks.length + lostPacks.length;
  if (count === 0) return "some snapshots refer to data that it no longer has";
  return `${count === 1 ? "a pack file is" : `${count} pack files are`} corrupt or missing`;
}
