import { limitsPb } from "@flotilla/kv-client/internal";
import { expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { type PrefixLimiter, startMember } from "../src/index.js";
import { startCluster } from "./support/cluster.js";
import { RawGrpc } from "./support/raw-grpc.js";
import { temporaryDirectory } from "./support/temporary.js";

const QUOTA = { code: "prefix-quota", status: "ResourceExhausted" };

async function numbers(limits: PrefixLimiter): Promise<unknown> {
  return (await limits.list()).map(({ prefix, bytes, keys }) => [
    `${Buffer.from(prefix)}`,
    bytes,
    keys,
  ]);
}

test("a tenant's bytes and keys are bounded on all members, others go on", async () => {
  await using cluster = await startCluster(3);
  await using kv = connect({ endpoints: cluster.endpoints });
  await kv.put("t/a/old", "12345");
  await kv.limits.set("t/a/", { bytes: 100, keys: 3 });
  await kv.limits.set("t/", { keys: 4 });
  await kv.put("t/a/2", "x".repeat(40));
  await expect(kv.put("t/a/3", "x".repeat(60))).rejects.toMatchObject(QUOTA);
  await kv.put("t/a/3", "");
  await expect(kv.put("t/a/4", "")).rejects.toMatchObject(QUOTA);
  // What does not grow passes, and so does growth within the bounds.
  await kv.put("t/a/2", "y".repeat(50));
  await kv.put("t/b/1", "x".repeat(1000));
  await expect(kv.put("t/b/2", "")).rejects.toMatchObject(QUOTA);
  await kv.put("other", "x".repeat(1000));
  const put = (key: string) => ({
    type: "put" as const,
    request: { key: Buffer.from(key), value: Buffer.alloc(0) },
  });
  await kv.delete("t/a/3");
  const both = { compare: [], success: [put("t/a/5"), put("t/a/6")] };
  await expect(kv.txn(both)).rejects.toMatchObject(QUOTA);
  await kv.txn({ compare: [], success: [put("t/a/5")] });
  expect(await numbers(kv.limits)).toEqual([
    ["t/", 1005 + 17 + 55 + 0, 4],
    ["t/a/", 12 + 55 + 5, 3],
  ]);
  await kv.limits.remove("t/");
  await kv.put("t/b/2", "");
});

test("limits outlive a restart by snapshot, and go into saved snapshots", async () => {
  await using directory = await temporaryDirectory();
  const options = { storage: { directory: `${directory.path}/a` }, snapshotCount: 5 };
  const first = await startMember(options);
  await first.ready();
  await first.limits.set("a", { keys: 1 });
  for (let n = 0; n < 20; n++) await first.local.put("a", `${n}`);
  const file = `${directory.path}/saved`;
  const [url = ""] = first.clientUrls;
  await using kv = connect({ endpoints: [url] });
  await kv.maintenance.saveSnapshot(url, file);
  await first.stop();
  await using again = await startMember(options);
  await using restored = await startMember({ restore: { from: file } });
  for (const member of [again, restored]) {
    await member.ready();
    await expect(member.local.put("ab", "")).rejects.toMatchObject(QUOTA);
    expect(await numbers(member.limits)).toEqual([["a", 3, 1]]);
  }
});

test("a tenant's requests and watches are bounded by each member, the process itself is not", async () => {
  await using cluster = await startCluster(1);
  const [member] = cluster.members;
  await using kv = connect({ endpoints: cluster.endpoints });
  const get = async (key: string): Promise<number> => {
    const body = JSON.stringify({ key: Buffer.from(key).toString("base64") });
    const response = await fetch(`${cluster.endpoints[0]}/v3/kv/range`, { method: "POST", body });
    await response.text();
    return response.status;
  };
  await member?.limits.set("a/", { requestsPerSecond: 5, watches: 1 });
  const statuses = await Promise.all(Array.from({ length: 50 }, () => get("a/1")));
  const served = statuses.filter((status) => status === 200).length;
  expect(served).toBeGreaterThanOrEqual(5);
  expect(statuses.filter((status) => status === 429).length).toBe(50 - served);
  expect(served).toBeLessThan(40);
  expect(await get("b")).toBe(200);
  for (let n = 0; n < 20; n++) await member?.local.get("a/1");
  await member?.limits.set("a/", { watches: 1 });
  const ending = new AbortController();
  const { signal } = ending;
  const one = kv.watch("a/1", { startRevision: 1, signal })[Symbol.asyncIterator]();
  await kv.put("a/1", "x");
  await one.next();
  const other = kv.watch("a/2", { signal })[Symbol.asyncIterator]();
  await expect(other.next()).rejects.toMatchObject({ code: "too-many-requests" });
  ending.abort();
});

test("limits are whole numbers from 0 on, whoever sets them", async () => {
  await using cluster = await startCluster(1);
  const [member] = cluster.members;
  await using kv = connect({ endpoints: cluster.endpoints });
  const before = { keys: 7 };
  await kv.limits.set("a/", before);
  for (const limits of [{ requestsPerSecond: 0.5 }, { bytes: -5 }, { keys: Number.NaN }]) {
    const refused = {
      code: "invalid-options",
      message: expect.stringContaining(String(Object.keys(limits)[0])),
    };
    await expect(kv.limits.set("a/", limits)).rejects.toMatchObject(refused);
    await expect(member?.limits.set("a/", limits)).rejects.toMatchObject(refused);
  }
  // Who speaks to the port without this client is held to it, too.
  await using raw = new RawGrpc(cluster.endpoints[0] ?? "");
  const request = { prefix: Buffer.from("a/"), limits: { bytes: -5n } };
  const { code, message } = await raw.invoke(
    "/limitspb.Limits/Set",
    limitsPb.SetRequestSchema,
    request,
  );
  expect([code, message]).toEqual([3, expect.stringContaining("bytes")]);
  expect(await kv.limits.list()).toMatchObject([{ limits: before }]);
});
