import { readFile, writeFile } from "node:fs/promises";
import { freePorts } from "@flotilla/test-support";
import { describe, expect, test } from "vitest";
import type { KeyValueClient } from "../src/client/index.js";
import { connect } from "../src/client/index.js";
import type { MemberOptions, StoreMember } from "../src/index.js";
import {
  etcdDatabase,
  restoreSnapshot,
  snapshotStatus,
  startMember,
  startStore,
} from "../src/index.js";
import {
  etcdctl,
  hasEtcd,
  hasEtcdctl,
  NO_ETCD,
  NO_ETCDCTL,
  startRealEtcd,
} from "./support/etcd.js";
import { temporaryDirectory } from "./support/temporary.js";

const ALL = { rangeEnd: new Uint8Array(1) };
const EVERYTHING = new Uint8Array(1);
const LEASE = 0x1234_5678_9abcn;
const runs = hasEtcd && hasEtcdctl;
const WHY = NO_ETCD || NO_ETCDCTL;

/** Keys with a history, a lease, a deletion, a long value and a compaction. */
async function fill(endpoints: readonly string[]): Promise<void> {
  await using client = connect({ endpoints });
  await client.leaseGrant(1000, { id: LEASE });
  for (let first = 0; first < 300; first += 75) {
    const puts = Array.from({ length: 75 }, (_, n) => client.put(`key ${n}`, `value ${first + n}`));
    await Promise.all(puts);
  }
  await client.put("leased", "1", { lease: LEASE });
  await client.put("long", "x".repeat(1_000_000));
  await client.delete("key 1");
  await client.compact(150);
  await client.put("last", "one");
}

async function contentOf(endpoints: readonly string[]): Promise<unknown> {
  await using client = connect({ endpoints });
  const { kvs, revision } = await client.range(EVERYTHING, ALL);
  const lease = await client.leaseTimeToLive(LEASE, { keys: true });
  const before = await client.range(EVERYTHING, { ...ALL, revision: 200 });
  return {
    revision,
    kvs: kvs.map(plain),
    before: before.kvs.map(plain),
    lease: [lease.grantedTtl, lease.keys?.map(String)],
  };
}

type Pair = Awaited<ReturnType<KeyValueClient["range"]>>["kvs"][number];

function plain({ key, value, createRevision, modRevision, version, lease }: Pair): unknown {
  return [
    Buffer.from(key).toString(),
    Buffer.from(value).toString("base64url").slice(0, 50),
  ].concat([createRevision, modRevision, version, lease].map(String));
}

async function save(endpoint: string, file: string): Promise<void> {
  await etcdctl([endpoint], "snapshot", "save", file);
}

async function started(options: MemberOptions): Promise<StoreMember> {
  const member = await startMember({ heartbeatMs: 50, electionMs: 500, ...options });
  await member.ready();
  return member;
}

describe.runIf(hasEtcdctl)(`a saved snapshot${NO_ETCDCTL}`, () => {
  test("has the same status as etcdctl snapshot status reports", async () => {
    await using directory = await temporaryDirectory();
    const file = `${directory.path}/snapshot.db`;
    await using store = await startStore();
    await fill(store.clientUrls);
    await save(store.clientUrls[0] as string, file);
    const reported = await etcdctl([], "snapshot", "status", file, "-w=json");
    expect(await snapshotStatus(file)).toEqual(JSON.parse(reported));
  });

  test("seeds a member of a new cluster on its first start only", async () => {
    await using directory = await temporaryDirectory();
    const from = `${directory.path}/snapshot.db`;
    await using store = await startStore();
    await fill(store.clientUrls);
    await save(store.clientUrls[0] as string, from);
    const content = await contentOf(store.clientUrls);
    const options = { storage: { directory: `${directory.path}/m` }, restore: { from } };
    const first = await started(options);
    expect(await contentOf(first.clientUrls)).toEqual(content);
    expect(first.clusterId).not.toBe(store.clusterId);
    await first.local.put("after", "it");
    await first.stop();
    await using again = await started(options);
    expect((await again.local.range("after")).kvs).toHaveLength(1);
  });

  test("continues above previously seen revisions with bumpRevision", async () => {
    await using directory = await temporaryDirectory();
    const from = `${directory.path}/snapshot.db`;
    await using store = await startStore();
    await fill(store.clientUrls);
    await save(store.clientUrls[0] as string, from);
    const { revision } = store.status();
    await store.local.put("seen", "and lost");
    await using restored = await started({ restore: { from, bumpRevision: 1_000_000 } });
    const put = await restored.local.put("next", "one");
    expect(put.revision).toBe(revision + 1_000_001);
    const watch = restored.local.watch("seen", { startRevision: revision + 1 });
    await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: "compacted" });
    expect((await restored.local.range("key 2")).kvs[0]?.modRevision).toBeLessThan(revision);
    // What was raised is in its own snapshots too.
    const next = `${directory.path}/next.db`;
    await save(restored.clientUrls[0] as string, next);
    expect((await snapshotStatus(next)).revision).toBe(put.revision);
  });

  test("is refused where it is damaged or not a snapshot, and nothing is made", async () => {
    await using directory = await temporaryDirectory();
    const from = `${directory.path}/snapshot.db`;
    await using store = await startStore();
    await fill(store.clientUrls);
    await save(store.clientUrls[0] as string, from);
    const bytes = await readFile(from);
    bytes[9000] = (bytes[9000] as number) ^ 1;
    const damaged = `${directory.path}/damaged.db`;
    await writeFile(damaged, bytes);
    const member = {
      directory: `${directory.path}/new`,
      name: "a",
      initialCluster: { a: ["http://h:1"] },
    };
    const restore = restoreSnapshot({ ...member, from: damaged });
    await expect(restore).rejects.toThrow("expected sha256");
    await writeFile(damaged, bytes.subarray(0, 8192));
    await expect(restoreSnapshot({ ...member, from: damaged })).rejects.toThrow("no SHA-256");
    const skipped = restoreSnapshot({ ...member, from: damaged, skipHashCheck: true });
    await expect(skipped).rejects.toMatchObject({ code: "corrupt" });
    await restoreSnapshot({ ...member, from });
    await expect(restoreSnapshot({ ...member, from })).rejects.toThrow("already exists");
  });
});

describe.runIf(runs)(`between etcd and this store${WHY}`, () => {
  test("etcd restores a snapshot of this store", async () => {
    await using directory = await temporaryDirectory();
    const file = `${directory.path}/snapshot.db`;
    const data = `${directory.path}/etcd`;
    await using store = await startStore();
    await fill(store.clientUrls);
    await save(store.clientUrls[0] as string, file);
    const content = await contentOf(store.clientUrls);
    await etcdctl([], "snapshot", "restore", file, `--data-dir=${data}`);
    await using etcd = await startRealEtcd(1, ["--name=default", `--data-dir=${data}`]);
    expect(await contentOf(etcd.endpoints)).toEqual(content);
    await using client = connect({ endpoints: etcd.endpoints });
    expect((await client.put("more", "of it")).revision).toBe(store.status().revision + 1);
  });

  test("this store restores an etcd snapshot, or a directory that etcdctl restored", async () => {
    await using directory = await temporaryDirectory();
    const from = `${directory.path}/snapshot.db`;
    const data = `${directory.path}/etcd`;
    await using etcd = await startRealEtcd();
    await fill(etcd.endpoints);
    await save(etcd.endpoints[0] as string, from);
    const content = await contentOf(etcd.endpoints);
    expect(await snapshotStatus(from)).toEqual(
      JSON.parse(await etcdctl([], "snapshot", "status", from, "-w=json")),
    );
    await using restored = await started({ restore: { from } });
    expect(await contentOf(restored.clientUrls)).toEqual(content);
    await etcdctl([], "snapshot", "restore", from, `--data-dir=${data}`);
    await using imported = await started({ storage: { directory: data } });
    expect(await contentOf(imported.clientUrls)).toEqual(content);
    const [other, log] = [`${data}-other`, `${data}-log`];
    const places = [`--data-dir=${other}`, `--wal-dir=${log}`];
    await etcdctl([], "snapshot", "restore", from, ...places);
    await expect(etcdDatabase(other)).rejects.toThrow("separate log directory");
    expect(await etcdDatabase(other, log)).toMatchObject({ from: `${other}/member/snap/db` });
  });

  test("a member does not join a cluster of etcds", async () => {
    // One in 2,048 of etcd's member IDs looks like one of this store's.
    await using etcd = await startRealEtcd(2);
    const peer = ["http://127.0.0.1:1"];
    const options = { advertisePeerUrls: peer, joinEndpoints: etcd.endpoints };
    const joined = startMember({ ...options, initialClusterState: "existing" });
    await expect(joined).rejects.toMatchObject({
      code: "wrong-cluster",
      message: expect.stringContaining("cannot share a cluster"),
    });
  });

  test("members take their identity from directories that etcdctl snapshot restore created", async () => {
    await using directory = await temporaryDirectory();
    const from = `${directory.path}/snapshot.db`;
    await using store = await startStore();
    await store.local.put("a", "1");
    await save(store.clientUrls[0] as string, from);
    const peers = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const cluster = peers.map((url, n) => `m${n}=${url}`).join();
    const starts = peers.map(async (url, n) => {
      const data = `${directory.path}/m${n}`;
      const places = [`--data-dir=${data}`, `--initial-advertise-peer-urls=${url}`];
      const who = [`--name=m${n}`, `--initial-cluster=${cluster}`, "--initial-cluster-token=new"];
      await etcdctl([], "snapshot", "restore", from, ...places, ...who);
      return await started({
        name: `m${n}`,
        storage: { directory: data },
        listenPeerUrls: [url],
        ...(n === 0 ? {} : { initialClusterState: "existing" as const, clusterToken: "another" }),
      });
    });
    await using first = await (starts[0] as Promise<StoreMember>);
    await using second = await (starts[1] as Promise<StoreMember>);
    expect(second.clusterId).toBe(first.clusterId);
    expect((await second.local.get("a"))?.version).toBe(1);
    const urls = first.status().members.map(({ peerUrls }) => peerUrls.join());
    expect(urls.toSorted()).toEqual(peers.toSorted());
  });
});
