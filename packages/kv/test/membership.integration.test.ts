import { readFile, rm, writeFile } from "node:fs/promises";
import { freePorts } from "@flotilla/test-support";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import type { StoreMember } from "../src/index.js";
import { startMember } from "../src/index.js";
import { type Cluster, startCluster } from "./support/cluster.js";
import { etcdctl, hasEtcdctl, NO_ETCDCTL } from "./support/etcd.js";
import { temporaryDirectory } from "./support/temporary.js";

describe.skipIf(!hasEtcdctl)(`members that come and go${NO_ETCDCTL}`, () => {
  let cluster: Cluster;
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
  let peerUrl: string;
  const ctl = (...args: string[]): Promise<string> =>
    etcdctl(
      cluster.endpoints.map((url) => new URL(url).host),
      ...args,
    );

  beforeEach(async () => {
    cluster = await startCluster(1);
    directory = await temporaryDirectory();
    const [port] = await freePorts(1);
    peerUrl = `http://127.0.0.1:${port}`;
  });
  afterEach(async () => {
    await cluster[Symbol.asyncDispose]();
    await directory[Symbol.asyncDispose]();
  });

  const join = (): Promise<StoreMember> =>
    startMember({
      name: "joiner",
      storage: { directory: directory.path },
      listenPeerUrls: [peerUrl],
      advertisePeerUrls: [peerUrl],
      initialClusterState: "existing",
      joinEndpoints: cluster.endpoints,
      heartbeatMs: 50,
      electionMs: 500,
    });

  test("a learner is sent everything, answers only what a learner may, and is promoted", async () => {
    await cluster.members[0]?.local.put("before", "1");
    const added = await ctl("member", "add", "joiner", "--learner", `--peer-urls=${peerUrl}`);
    const id = /Member\s+(\w+) added/.exec(added)?.[1] as string;
    await expect(ctl("member", "add", "x", `--peer-urls=${peerUrl}`)).rejects.toThrow(
      "Peer URLs already exists",
    );
    await using joiner = await join();
    await joiner.ready();
    expect(joiner.memberId.toString(16)).toBe(id);
    await expect
      .poll(async () => (await joiner.local.range("before", { serializable: true })).count)
      .toBe(1);
    await expect(joiner.local.get("before")).rejects.toMatchObject({
      code: "learner-not-supported",
    });
    await expect(joiner.local.put("a", "1")).rejects.toMatchObject({
      code: "learner-not-supported",
    });
    // Refused while it is more than a tenth of the log behind, which a short log soon is.
    await expect.poll(() => ctl("member", "promote", id).catch(String)).toContain("promoted");
    await expect.poll(() => joiner.local.get("before").catch(() => null)).not.toBeNull();
    await expect(ctl("member", "promote", id)).rejects.toThrow("can only promote a learner");
    await joiner.local.put("after", "1");
    expect(await cluster.members[0]?.local.get("after")).not.toBeNull();
  });

  test("joining without being added fails with a hint to run member add", async () => {
    await expect(join()).rejects.toMatchObject({
      code: "member-not-found",
      message: expect.stringContaining("etcdctl member add joiner"),
    });
  });

  test("a member is added, restarted from its directory, and removed", async () => {
    const added = await ctl("member", "add", "joiner", `--peer-urls=${peerUrl}`);
    const id = /Member\s+(\w+) added/.exec(added)?.[1] as string;
    const first = await join();
    await first.ready();
    await first.local.put("a", "1");
    await first.stop();
    const again = await join();
    await again.ready();
    expect(again.memberId.toString(16)).toBe(id);
    expect(await again.local.get("a")).not.toBeNull();
    expect(await ctl("member", "remove", id)).toContain("removed");
    await again.stop();
    expect(await ctl("get", "a", "--print-value-only")).toBe("1\n");
    await expect(ctl("member", "remove", id)).rejects.toThrow("member not found");
  });
});

test.each(["the leader", "a follower"])(
  "%s answers a request to remove itself, and cannot restart",
  async (which) => {
    await using cluster = await startCluster(3);
    const leader = await cluster.leader();
    const isLeader = which === "the leader";
    const [asked, other] = [...cluster.members].sort((a, b) =>
      isLeader ? +(b === leader) - +(a === leader) : +(a === leader) - +(b === leader),
    ) as [StoreMember, StoreMember];
    await using client = connect({ endpoints: asked.clientUrls });
    await client.cluster.remove(asked.memberId);
    await asked.removed;
    await using others = connect({ endpoints: other.clientUrls });
    await others.put("a", "1");
    const { members } = await others.members();
    expect(members.map(({ id }) => id)).not.toContain(asked.memberId);
    expect(members).toHaveLength(2);
    await asked.stop();
    await expect(cluster.restart(cluster.members.indexOf(asked))).rejects.toMatchObject({
      code: "wrong-cluster",
      message: expect.stringContaining("permanently removed"),
    });
  },
);

test.each(["new", "existing"] as const)(
  "a member that lost its data does not come back under its old ID (%s), but anew",
  async (initialClusterState) => {
    await using cluster = await startCluster(3);
    const leader = await cluster.leader();
    const place = cluster.members.findIndex((member) => member !== leader);
    const { memberId, peerUrls } = cluster.members[place] as StoreMember;
    await using client = connect({ endpoints: leader.clientUrls });
    const named = async () => (await client.members()).members.every(({ name }) => name !== "");
    await expect.poll(named).toBe(true);
    await cluster.members[place]?.stop();
    await rm(cluster.folder(place), { recursive: true });
    await expect(cluster.restart(place, { initialClusterState })).rejects.toMatchObject({
      code: "member-exists",
      message: expect.stringContaining(`etcdctl member remove ${memberId.toString(16)}`),
    });
    await client.cluster.remove(memberId);
    await client.cluster.add(peerUrls);
    const restarted = await cluster.restart(place, { initialClusterState: "existing" });
    await restarted.local.put("a", "1");
    expect(restarted.memberId).not.toBe(memberId);
  },
);

test("a member that was down when it was removed learns of it from the others", async () => {
  await using cluster = await startCluster(3);
  const leader = await cluster.leader();
  const place = cluster.members.findIndex((member) => member !== leader);
  const member = cluster.members[place] as StoreMember;
  await member.stop();
  await using client = connect({ endpoints: leader.clientUrls });
  await client.cluster.remove(member.memberId);
  const again = await cluster.restart(place);
  await again.removed;
  await again.stop();
  await expect(cluster.restart(place)).rejects.toMatchObject({ code: "wrong-cluster" });
});

describe("a member whose removal is in its log only", () => {
  /** As after a full disk, or a kill in between. */
  const forget = async (directory: string): Promise<void> => {
    const file = `${directory}/member.json`;
    const { removed, ...identity } = JSON.parse(await readFile(file, "utf8"));
    expect(removed).toBe(true);
    await writeFile(file, JSON.stringify(identity));
  };

  test("learns of it at its next start when it was one of the first", async () => {
    await using cluster = await startCluster(3);
    const leader = await cluster.leader();
    const place = cluster.members.findIndex((member) => member !== leader);
    const member = cluster.members[place] as StoreMember;
    await using client = connect({ endpoints: leader.clientUrls });
    await client.cluster.remove(member.memberId);
    await member.removed;
    await member.stop();
    await forget(cluster.folder(place));
    await (await cluster.restart(place)).removed;
  });

  test("learns of it at its next start when it had joined", async () => {
    await using cluster = await startCluster(1);
    await using directory = await temporaryDirectory();
    const [port] = await freePorts(1);
    const peerUrls = [`http://127.0.0.1:${port}`];
    const join = (): Promise<StoreMember> =>
      startMember({
        storage: { directory: directory.path },
        listenPeerUrls: peerUrls,
        advertisePeerUrls: peerUrls,
        initialClusterState: "existing",
        joinEndpoints: cluster.endpoints,
        heartbeatMs: 50,
        electionMs: 500,
      });
    await using client = connect({ endpoints: cluster.endpoints });
    const { id } = await client.cluster.add(peerUrls);
    const first = await join();
    await first.local.put("a", "1");
    await client.cluster.remove(id);
    await first.removed;
    await first.stop();
    await forget(directory.path);
    await using again = await join();
    await again.removed;
  });
});
