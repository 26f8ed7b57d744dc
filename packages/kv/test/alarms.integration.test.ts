import { describe, expect, test } from "vitest";
import { startMember, startStore } from "../src/index.js";
import { startCluster } from "./support/cluster.js";
import { etcdctl, hasEtcdctl, NO_ETCDCTL } from "./support/etcd.js";
import { temporaryDirectory } from "./support/temporary.js";

const QUOTA = 64 * 1024;
const big = Buffer.alloc(40 * 1024);
const noSpace = { code: "no-space" };

async function health(url: string | undefined, query = ""): Promise<unknown> {
  return await (await fetch(`${url}/health${query}`)).json();
}

describe.runIf(hasEtcdctl)(`alarms${NO_ETCDCTL}`, () => {
  test("NOSPACE on one member blocks growth on all members until it is disarmed", async () => {
    await using cluster = await startCluster(3, { quotaBytes: QUOTA });
    const [first, second] = cluster.members;
    await first?.local.put("a", big);
    await expect(first?.local.put("b", big)).rejects.toMatchObject(noSpace);
    const raised = `memberID:${first?.memberId} alarm:NOSPACE`;
    expect(await etcdctl(cluster.endpoints, "alarm", "list")).toContain(raised);
    const txn = {
      compare: [],
      success: [{ type: "put" as const, request: { key: big.subarray(0, 1), value: big } }],
      failure: [],
    };
    await expect(second?.local.put("small", "1")).rejects.toMatchObject(noSpace);
    await expect(second?.local.txn(txn)).rejects.toMatchObject(noSpace);
    await expect(second?.local.leaseGrant(60)).rejects.toMatchObject(noSpace);
    expect((await second?.local.range("a"))?.kvs).toHaveLength(1);
    expect(await health(second?.clientUrls[0])).toEqual({
      health: "false",
      reason: "ALARM NOSPACE",
    });
    // As probes ask that restart members.
    expect(await health(second?.clientUrls[0], "?exclude=NOSPACE")).toEqual({ health: "true" });
    for (const probe of ["livez", "readyz"]) {
      expect((await fetch(`${second?.clientUrls[0]}/${probe}`)).status).toBe(200);
    }
    await second?.local.delete("a");
    expect(await etcdctl(cluster.endpoints, "alarm", "disarm")).toContain(raised);
    await first?.local.put("small", "1");
    // It may be behind what a majority has.
    await expect.poll(() => health(second?.clientUrls[0])).toEqual({ health: "true" });
  });

  test("survive a restart from a snapshot, and clear on a start with enough quota", async () => {
    await using directory = await temporaryDirectory();
    const options = { storage: { directory: directory.path }, snapshotCount: 5 };
    const full = await startMember({ ...options, quotaBytes: QUOTA });
    await full.ready();
    for (let n = 0; n < 10; n++) await full.local.put("a", `${n}`);
    await full.local.put("a", Buffer.alloc(60 * 1024));
    await expect(full.local.put("b", big)).rejects.toMatchObject(noSpace);
    await full.stop();
    const still = await startMember({ ...options, quotaBytes: 32 * 1024 });
    await still.ready();
    await expect(still.local.put("b", "1")).rejects.toMatchObject(noSpace);
    for (let n = 0; n < 10; n++) await still.local.delete("a");
    await still.stop();
    await using roomy = await startMember({ ...options, quotaBytes: 4 * QUOTA });
    await roomy.ready();
    await expect.poll(() => health(roomy.clientUrls[0])).toEqual({ health: "true" });
    await roomy.local.put("b", big);
  });

  test("CORRUPT blocks writes and deletes", async () => {
    await using store = await startStore();
    const url = `${store.clientUrls[0]}/v3/maintenance/alarm`;
    const change = async (action: string): Promise<unknown> => {
      const body = JSON.stringify({ action, memberID: `${store.memberId}`, alarm: "CORRUPT" });
      return await (await fetch(url, { method: "POST", body })).json();
    };
    expect(await change("ACTIVATE")).toMatchObject({ alarms: [{ alarm: "CORRUPT" }] });
    await expect(store.local.put("a", "1")).rejects.toMatchObject({ code: "corrupt" });
    await expect(store.local.delete("a")).rejects.toThrow("etcdserver: corrupt cluster");
    await change("DEACTIVATE");
    await store.local.put("a", "1");
  });
});
