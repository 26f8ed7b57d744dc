import { readFile, rm, writeFile } from "node:fs/promises";
import { freePorts } from "@flotilla/test-support";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { type MemberOptions, type StoreMember, startMember, startStore } from "../src/index.js";
import { temporaryDirectory } from "./support/temporary.js";

test("a member finds its data, its leases and its identity again", async () => {
  await using directory = await temporaryDirectory();
  const storage = { directory: directory.path };
  const first = await startMember({ storage });
  await first.ready();
  const { id } = await first.local.leaseGrant(60);
  await first.local.put("a", "1", { lease: id });
  const { memberId, clusterId } = first;
  await first.stop();
  await using second = await startMember({ storage });
  await second.ready();
  expect(second).toMatchObject({ memberId, clusterId });
  expect(await second.local.get("a")).toMatchObject({ version: 1, lease: id });
  expect(await second.local.leaseKeepAlive(id)).toBe(60);
  await expect
    .poll(() => second.status().members)
    .toMatchObject([{ peerUrls: second.peerUrls, clientUrls: second.clientUrls }]);
});

describe("a member that was started before", () => {
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
  let urls: string[];
  beforeEach(async () => {
    directory = await temporaryDirectory();
    urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  });
  afterEach(async () => await directory[Symbol.asyncDispose]());

  const start = (options: MemberOptions): Promise<StoreMember> =>
    startStore({ storage: { directory: directory.path }, ...options });
  const known = (member: StoreMember) => (): unknown => member.status().members;

  test("keeps its IDs despite new bootstrap options, but takes a new name and client URLs", async () => {
    const [peer, client] = urls as [string, string];
    const listenPeerUrls = [peer];
    const first = await start({
      name: "a",
      clusterToken: "one",
      initialCluster: { a: [peer] },
      listenPeerUrls,
    });
    await first.local.put("a", "1");
    const { memberId, clusterId } = first;
    await first.stop();
    const reported: string[] = [];
    const second = await start({
      name: "b",
      clusterToken: "two",
      onOtherToken: (message) => reported.push(message),
      initialCluster: { other: ["http://127.0.0.1:1"] },
      advertisePeerUrls: ["http://localhost:2380"],
      listenPeerUrls,
      listenClientUrls: [client],
    });
    expect(second).toMatchObject({ memberId, clusterId });
    expect(await second.local.get("a")).not.toBeNull();
    expect(reported).toEqual([
      expect.stringContaining('member.json belongs to the cluster with token "one"'),
    ]);
    const member = { id: memberId, name: "b", learner: false };
    await expect
      .poll(known(second))
      .toEqual([{ ...member, peerUrls: listenPeerUrls, clientUrls: [client] }]);
    await second.stop();
    await using third = await start({ name: "c" });
    await expect.poll(known(third)).toMatchObject([{ name: "c", peerUrls: listenPeerUrls }]);
  });

  test("keeps the peer URLs that its cluster was told, until it listens elsewhere", async () => {
    const [peer, other] = urls as [string, string];
    const first = await start({ listenPeerUrls: [peer] });
    await expect.poll(known(first)).toMatchObject([{ name: "default", peerUrls: [peer] }]);
    await using client = connect({ endpoints: first.clientUrls });
    await client.cluster.update(first.memberId, ["http://example.com:1"]);
    await first.stop();
    const second = await start({ name: "again", listenPeerUrls: [peer] });
    await expect
      .poll(known(second))
      .toMatchObject([{ name: "again", peerUrls: ["http://example.com:1"] }]);
    await second.stop();
    await using third = await start({ listenPeerUrls: [other] });
    await expect.poll(known(third)).toMatchObject([{ peerUrls: [other] }]);
  });

  test("requires the original initial cluster if a crash left it without a log", async () => {
    const [peer, other] = urls as [string, string];
    const storage = { directory: directory.path };
    const two = { storage, initialCluster: { default: [peer], other: [other] } };
    await (await startMember(two)).stop();
    await rm(`${directory.path}/log`, { recursive: true });
    await expect(startMember({ storage })).rejects.toThrow("list the initial members");
    await using _again = await startMember(two);
  });
});

test("a start that failed leaves the directory to the next", async () => {
  await using directory = await temporaryDirectory();
  const storage = { directory: directory.path };
  const audit = { to: { file: `${directory.path}/no/such/folder` } };
  await expect(startMember({ storage, audit })).rejects.toMatchObject({ code: "unavailable" });
  await using _again = await startMember({ storage });
});

test("a damaged identity is refused", async () => {
  await using directory = await temporaryDirectory();
  const storage = { directory: directory.path };
  await (await startMember({ storage })).stop();
  const file = `${directory.path}/member.json`;
  await writeFile(file, (await readFile(file, "utf8")).slice(0, 20));
  await expect(startMember({ storage })).rejects.toMatchObject({
    code: "corrupt",
    message: expect.stringContaining(file),
  });
});

test("an address in use is named, for clients and for peers, and nothing stays open", async () => {
  await using holder = await startMember();
  const client = holder.clientUrls[0] as string;
  const peer = holder.peerUrls[0] as string;
  const [port] = await freePorts(1);
  const free = `http://127.0.0.1:${port}`;
  await expect(startMember({ listenClientUrls: [client] })).rejects.toMatchObject({
    code: "unavailable",
    message: expect.stringContaining(new URL(client).host),
  });
  await expect(
    startMember({ listenClientUrls: [free], listenPeerUrls: [peer] }),
  ).rejects.toMatchObject({
    code: "unavailable",
    message: expect.stringContaining(new URL(peer).host),
  });
  await using _again = await startMember({ listenClientUrls: [free] });
});

test("invalid options are refused with an error that names them", async () => {
  const refused = (options: Parameters<typeof startMember>[0]): Promise<unknown> =>
    startMember(options).catch((error: unknown) => error);
  expect(await refused({ initialCluster: { other: ["http://127.0.0.1:1"] } })).toMatchObject({
    code: "invalid-options",
    message: expect.stringContaining('"default" is not in the initial cluster (other)'),
  });
  expect(await refused({ listenClientUrls: ["https://127.0.0.1:1"] })).toMatchObject({
    code: "invalid-options",
    message: expect.stringContaining("clientTls"),
  });
  expect(await refused({ heartbeatMs: 100, electionMs: 200 })).toMatchObject({
    code: "invalid-options",
  });
});

test("a store beyond its quota takes reads and deletions only", async () => {
  await using store = await startMember({ quotaBytes: 64 * 1024 });
  await store.ready();
  await store.local.put("a", Buffer.alloc(40 * 1024));
  await expect(store.local.put("b", Buffer.alloc(40 * 1024))).rejects.toMatchObject({
    code: "no-space",
  });
  await expect(store.local.leaseGrant(10)).rejects.toMatchObject({ code: "no-space" });
  expect((await store.local.delete("a")).deleted).toBe(1);
});

test("a quota bounds what many small keys take, too", async () => {
  await using store = await startStore({ quotaBytes: 64 * 1024 });
  const fill = async (): Promise<void> => {
    for (let n = 0; n < 1000; n++) await store.local.put(`${n}`, "");
  };
  await expect(fill()).rejects.toMatchObject({ code: "no-space" });
});

test.each([0.3 * 1024 ** 3, 2 ** 63, Number.POSITIVE_INFINITY])(
  "a quota of %d bytes is told as an integer",
  async (quotaBytes) => {
    await using store = await startMember({ quotaBytes });
    const url = `${store.clientUrls[0]}/v3/maintenance/status`;
    const status = await (await fetch(url, { method: "POST", body: "{}" })).json();
    const reported = Math.min(Math.floor(quotaBytes), Number.MAX_SAFE_INTEGER);
    expect(status).toMatchObject({ dbSizeQuota: `${reported}` });
  },
);
