import { Buffer } from "node:buffer";
import { fromBinary } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { freePorts } from "@flotilla/test-support";
import { afterEach, describe, expect, test } from "vitest";
import { type MemberOptions, type StoreMember, startMember } from "../src/index.js";
import { type Cluster, startCluster } from "./support/cluster.js";
import { sleepOwnTime } from "./support/own-time.js";
import { type RawAnswer, RawGrpc } from "./support/raw-grpc.js";
import { temporaryDirectory } from "./support/temporary.js";

const NOT_READY = "etcdserver: can only promote a learner member which is in sync with leader";
const NOT_STARTED = "etcdserver: re-configuration failed due to not enough started members";
const NOBODYS_URL = "http://127.0.0.1:9";

describe("learners", () => {
  const cleanUps: (() => PromiseLike<unknown>)[] = [];
  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
  });

  const clusterOf = async (size: number, options?: MemberOptions): Promise<Cluster> => {
    const cluster = await startCluster(size, options);
    cleanUps.push(() => cluster[Symbol.asyncDispose]());
    return cluster;
  };
  const rawTo = (url: string | undefined): RawGrpc => {
    const raw = new RawGrpc(url as string);
    cleanUps.push(() => raw[Symbol.asyncDispose]());
    return raw;
  };
  const add = (raw: RawGrpc, peerUrl: string, isLearner: boolean): Promise<RawAnswer> =>
    raw.invoke("/etcdserverpb.Cluster/MemberAdd", pb.MemberAddRequestSchema, {
      peerURLs: [peerUrl],
      isLearner,
    });
  const addLearner = async (raw: RawGrpc, peerUrl: string): Promise<bigint> => {
    const { code, message, body } = await add(raw, peerUrl, true);
    expect([code, message]).toEqual([0, expect.anything()]);
    return fromBinary(pb.MemberAddResponseSchema, body).member?.ID as bigint;
  };
  const promote = (raw: RawGrpc, ID: bigint): Promise<RawAnswer> =>
    raw.invoke("/etcdserverpb.Cluster/MemberPromote", pb.MemberPromoteRequestSchema, { ID });
  const join = async (peerUrl: string, joinEndpoints: readonly string[]): Promise<StoreMember> => {
    const directory = await temporaryDirectory();
    cleanUps.push(() => directory[Symbol.asyncDispose]());
    const member = await startMember({
      name: "joiner",
      storage: { directory: directory.path },
      listenPeerUrls: [peerUrl],
      advertisePeerUrls: [peerUrl],
      initialClusterState: "existing",
      joinEndpoints,
      heartbeatMs: 50,
      electionMs: 500,
    });
    cleanUps.push(() => member.stop());
    await member.ready();
    return member;
  };
  const freeUrl = async (): Promise<string> => `http://127.0.0.1:${(await freePorts(1))[0]}`;

  test("a learner that lacks the log is not promoted, through the leader or a follower", async () => {
    const cluster = await clusterOf(3);
    const leader = await cluster.leader();
    const other = cluster.members.find((member) => member !== leader);
    const atLeader = rawTo(leader.clientUrls[0]);
    const atOther = rawTo(other?.clientUrls[0]);
    const peerUrl = await freeUrl();
    const id = await addLearner(atLeader, peerUrl);
    for (const raw of [atLeader, atOther]) {
      expect(await promote(raw, id)).toMatchObject({ code: 9, message: NOT_READY });
    }
    await join(peerUrl, cluster.endpoints);
    await expect.poll(async () => (await promote(atOther, id)).code).toBe(0);
    const { members } = leader.status();
    expect(members.every(({ learner }) => !learner)).toBe(true);
  });

  test("concurrent additions through all members respect the learner limit", async () => {
    const cluster = await clusterOf(3);
    await cluster.leader();
    const raws = cluster.endpoints.map((endpoint) => rawTo(endpoint));
    const urls = [NOBODYS_URL, "http://127.0.0.1:10"];
    const added = raws.flatMap((raw) => urls.map((url) => add(raw, url, true)));
    const codes = (await Promise.all(added)).map(({ code }) => code);
    expect(codes.toSorted()).toEqual([0, 9, 9, 9, 9, 9]);
  });

  test("it answers Status, Snapshot and serializable ranges, nothing else", async () => {
    const cluster = await clusterOf(1);
    const peerUrl = await freeUrl();
    await addLearner(rawTo(cluster.endpoints[0]), peerUrl);
    const raw = rawTo((await join(peerUrl, cluster.endpoints)).clientUrls[0]);
    const isLearner = async (): Promise<boolean> => {
      const path = "/etcdserverpb.Maintenance/Status";
      const { body } = await raw.invoke(path, pb.StatusRequestSchema, {});
      return fromBinary(pb.StatusResponseSchema, body).isLearner;
    };
    // It knows what it is once it has been sent the members.
    await expect.poll(isLearner).toBe(true);
    const key = Buffer.from("k");
    const range = "/etcdserverpb.KV/Range";
    const serializable = { key, serializable: true };
    expect((await raw.invoke(range, pb.RangeRequestSchema, serializable)).code).toBe(0);
    const refused = { code: 14, message: "etcdserver: rpc not supported for learner" };
    expect(await raw.invoke(range, pb.RangeRequestSchema, { key })).toMatchObject(refused);
    const list = "/etcdserverpb.Cluster/MemberList";
    expect(await raw.invoke(list, pb.MemberListRequestSchema, {})).toMatchObject(refused);
    const put = "/etcdserverpb.KV/Put";
    expect(await raw.invoke(put, pb.PutRequestSchema, { key })).toMatchObject(refused);
    const watch = "/etcdserverpb.Watch/Watch";
    const requestUnion = { case: "createRequest", value: { key } } as const;
    expect(await raw.invoke(watch, pb.WatchRequestSchema, { requestUnion })).toMatchObject(refused);
    const keepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
    const lease = { ID: 1n };
    expect(await raw.invoke(keepAlive, pb.LeaseKeepAliveRequestSchema, lease)).toMatchObject(
      refused,
    );
    const stream = "/etcdserverpb.KV/RangeStream";
    expect(await raw.invoke(stream, pb.RangeRequestSchema, serializable)).toMatchObject(refused);
    const snapshot = "/etcdserverpb.Maintenance/Snapshot";
    expect((await raw.invoke(snapshot, pb.SnapshotRequestSchema, {})).code).toBe(0);
  });

  test("with the option the leader promotes it by itself, and there may be more than one", async () => {
    const cluster = await clusterOf(1, { autoPromoteLearners: true, maxLearners: 2 });
    const raw = rawTo(cluster.endpoints[0]);
    const peerUrl = await freeUrl();
    await addLearner(raw, peerUrl);
    await addLearner(raw, NOBODYS_URL);
    expect(await add(raw, "http://127.0.0.1:10", true)).toMatchObject({
      message: "etcdserver: too many learner members in cluster",
    });
    const joiner = await join(peerUrl, cluster.endpoints);
    const learners = (): number =>
      cluster.members[0]?.status().members.filter(({ learner }) => learner).length ?? -1;
    // The one that never came stays one.
    await expect.poll(learners).toBe(1);
    const write = (): Promise<unknown> => joiner.local.put("voter", "yes").catch(() => null);
    await expect.poll(write).not.toBeNull();
  });

  test("a voter that would cost the quorum is refused, as is one while another is down", async () => {
    const lone = await clusterOf(1);
    const raw = rawTo(lone.endpoints[0]);
    expect((await add(raw, NOBODYS_URL, false)).code).toBe(0);
    expect(await add(raw, "http://127.0.0.1:10", false)).toMatchObject({
      code: 9,
      message: NOT_STARTED,
    });
    const cluster = await clusterOf(3);
    const leader = await cluster.leader();
    const named = (): boolean => leader.status().members.every(({ name }) => name !== "");
    await expect.poll(named).toBe(true);
    await cluster.members.find((member) => member !== leader)?.stop();
    const atLeader = rawTo(leader.clientUrls[0]);
    // The leader looks at its quorum once in an election's time: twice it cannot miss who is silent.
    await sleepOwnTime(4 * 500);
    expect(await add(atLeader, NOBODYS_URL, false)).toMatchObject({
      code: 14,
      message: "etcdserver: unhealthy cluster",
    });
  });
});
