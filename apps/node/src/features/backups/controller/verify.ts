import { createInterface } from "node:readline";
import type { Report } from "../../../api/job-stream.js";
import { NodeError } from "../../../errors.js";
import { openRestic } from "../credentials.js";
import { CLUSTER, listItems } from "../items.js";
import { isAmong, listSnapshots, type Snapshot } from "../restic/snapshots.js";
import { LONG_MS } from "../restic/transfer.js";
import { requireActive } from "../settings.js";
import type { Director } from "./director.js";

/** The key of the result of verifying the repository. */
export const VERIFY = "verify";

/** Reads all data in the repository back, and checks that it has each item's last backup. */
export async function verify(director: Director, report: Report): Promise<void> {
  const { view, operations } = director;
  const { credentials, repository } = requireActive(view);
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
    await restic.run(["check", "--read-data"], {
      signal,
      limitMs: LONG_MS,
      async read(output) {
        for await (const text of createInterface({ input: output })) {
          if (/packs$/.test(text)) await report({ type: "status", text });
        }
      },
    });
    await record(VERIFY, { last: { at: startedAt } });
  });
}
