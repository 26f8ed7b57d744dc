import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { saveItems } from "./save-items.js";

const JOB = "shop-billing@1.service";
const WAITING = `shop_data: waiting for ${JOB} to finish`;
const SAVED = { key: "volume:shop_data", snapshot: "1", bytes: 1 };

/** Begins a backup of a volume while a job of its project runs. `events` has its reports and its tasks. */
async function beginBackup(method: string) {
  const cluster = await startBackupState();
  await cluster.put("owner", "unit/shop-billing", { project: "shop" });
  await cluster.unit("shop-billing@1", "[Service]\nType=oneshot");
  await cluster.put("state", `${JOB}/m2`, {
    hash: "",
    launched: true,
    load: "loaded",
    active: "activating",
    sub: "start",
    mainPid: 1,
    restarts: 0,
    changedAt: 0,
  });

  const clock = { ms: 0 };
  const events: string[] = [];
  async function runTask(_machine: string, task: string) {
    events.push(task);
    return task === "draft" ? { stops: false, snapshots: {} } : [SAVED];
  }
  const item = {
    key: SAVED.key,
    type: "volume",
    name: "shop_data",
    machine: "m2",
    project: "shop",
    method,
    users: [],
    writers: [],
  };
  const outcomes = saveItems(
    { ...cluster, now: () => clock.ms, runTask },
    { tags: {}, items: [item], parents: new Map() },
    {
      signal: new AbortController().signal,
      holder: "backup",
      claim: async () => true,
      release: async () => {},
      report: async ({ text }) => void events.push(text),
    },
  );
  await waitFor("the backup to begin", () => events.length > 0);
  return { cluster, clock, events, outcomes };
}

describe("a backup that meets a running job of the project", () => {
  it("freezes only once the job has finished", async () => {
    const { cluster, events, outcomes } = await beginBackup("freeze");
    expect(events).toEqual([WAITING]);
    await cluster.remove("state", `${JOB}/m2`);
    expect(await outcomes).toEqual([SAVED]);
  });

  it("freezes after ten minutes if the job still runs", async () => {
    const { clock, events, outcomes } = await beginBackup("freeze");
    clock.ms = 10 * 60_000;
    expect(await outcomes).toEqual([SAVED]);
    expect(events).toEqual([WAITING, "draft", "save"]);
  });

  it("takes a snapshot at once", async () => {
    const { events, outcomes } = await beginBackup("snapshot");
    expect(await outcomes).toEqual([SAVED]);
    expect(events).toEqual(["save"]);
  });
});
