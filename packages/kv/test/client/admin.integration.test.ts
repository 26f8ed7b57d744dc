import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startStore } from "../../src/index.js";
import { startCluster } from "../support/cluster.js";
import { hasEtcd, NO_ETCD, startRealEtcd } from "../support/etcd.js";
import { startMalformedServer } from "../support/malformed-server.js";
import { startProxy } from "../support/proxy.js";
import { temporaryDirectory } from "../support/temporary.js";

const stores = [
  { name: "our servers", available: true, start: () => startCluster(3) },
  { name: `Debian's etcd${NO_ETCD}`, available: hasEtcd, start: () => startRealEtcd(3) },
];

test.each(stores.filter(({ available }) => available))(
  "members, leadership, alarms and snapshots of $name",
  async ({ start }) => {
    await using store = await start();
    await using directory = await temporaryDirectory();
    await using kv = connect({ endpoints: store.endpoints.slice(0, 1), timeoutMs: 60_000 });
    await expect
      .poll(async () => (await kv.cluster.list()).members.every(({ name }) => name !== ""))
      .toBe(true);
    expect([...(await kv.syncMembers())].sort()).toEqual([...store.endpoints].sort());

    const moved = async (): Promise<boolean> => {
      const statuses = await Promise.all(
        store.endpoints.map(async (url) => ({ url, ...(await kv.maintenance.status(url)) })),
      );
      const leader = statuses.find(({ leader, memberId }) => leader === memberId);
      const other = statuses.find(({ leader, memberId }) => leader !== memberId);
      if (leader === undefined || other === undefined) return false;
      await kv.maintenance.moveLeader(leader.url, other.memberId);
      return (await kv.maintenance.status(other.url)).leader === other.memberId;
    };
    // Another may have been elected between the question and the order.
    await expect.poll(moved).toBe(true);
    expect(await kv.maintenance.alarms()).toEqual([]);

    const learner = await kv.cluster.add(["http://127.0.0.1:1"], { learner: true });
    expect(learner).toMatchObject({ learner: true, peerUrls: ["http://127.0.0.1:1"] });
    await kv.cluster.remove(learner.id);
    // etcd 3.4 answers from whichever member is asked, and that one may hear of the removal later.
    await expect.poll(async () => (await kv.cluster.list()).members).toHaveLength(3);

    await kv.put("a", "1");
    const file = join(directory.path, "snapshot.db");
    const [url] = store.endpoints as [string];
    const saved = await kv.maintenance.saveSnapshot(url, file);
    const bytes = await readFile(file);
    expect(saved).toMatchObject({ file, bytes: bytes.length });
    const digest = createHash("sha256").update(bytes.subarray(0, -32)).digest();
    expect(digest.equals(bytes.subarray(-32))).toBe(true);
    await kv.maintenance.defragment(url);
  },
);

test("a snapshot that arrives damaged is refused, and leaves no file", async () => {
  await using directory = await temporaryDirectory();
  const whole = Buffer.concat([Buffer.from("content"), Buffer.alloc(32)]);
  await using server = await startMalformedServer(
    "/etcdserverpb.Maintenance/Snapshot",
    "serverStream",
    (call) => {
      for (const blob of [whole.subarray(0, 20), whole.subarray(20)]) {
        const message = create(pb.SnapshotResponseSchema, { blob });
        call.write(Buffer.from(toBinary(pb.SnapshotResponseSchema, message)));
      }
      call.end();
    },
  );
  const { url } = server;
  await using kv = connect({ endpoints: [url] });
  const file = join(directory.path, "snapshot.db");
  await expect(kv.maintenance.saveSnapshot(url, file)).rejects.toMatchObject({ code: "corrupt" });
  expect(await readdir(directory.path)).toEqual([]);
});

test("saving a snapshot from a hung server fails with the call timeout", async () => {
  await using store = await startStore();
  await using proxy = await startProxy(store.clientUrls[0] as string);
  await using directory = await temporaryDirectory();
  await using kv = connect({ endpoints: [proxy.url], timeoutMs: 300 });
  proxy.block();
  const saving = kv.maintenance.saveSnapshot(proxy.url, join(directory.path, "s"));
  await expect(saving).rejects.toMatchObject({ code: "timeout" });
});

test("a server may take longer to defragment than a call may take", async () => {
  const path = "/etcdserverpb.Maintenance/Defragment";
  await using server = await startMalformedServer(path, "serverStream", (call) => {
    setTimeout(() => {
      call.write(Buffer.alloc(0));
      call.end();
    }, 600);
  });
  await using kv = connect({ endpoints: [server.url], timeoutMs: 300 });
  const started = performance.now();
  await kv.maintenance.defragment(server.url);
  expect(performance.now() - started).toBeGreaterThan(500);
});

test("all leases are told by their IDs", async () => {
  await using store = await startStore();
  await using kv = connect({ endpoints: store.clientUrls });
  const granted = [await kv.leaseGrant(10), await kv.leaseGrant(10, { id: 2n ** 62n })];
  expect(new Set(await kv.leases())).toEqual(new Set(granted.map(({ id }) => id)));
});

test("closing the client cancels a call to a specific endpoint", async () => {
  await using store = await startStore();
  await using proxy = await startProxy(store.clientUrls[0] as string);
  const kv = connect({ endpoints: [proxy.url] });
  proxy.block();
  const asking = kv.status(proxy.url);
  await kv.close();
  await expect(asking).rejects.toMatchObject({ code: "cancelled" });
});
