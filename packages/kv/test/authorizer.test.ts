import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connect, type KeyValueClient } from "../src/client/index.js";
import {
  type Access,
  type AccessPolicy,
  type Authorizer,
  type StoreMember,
  startCluster,
  startStore,
} from "../src/index.js";

const within = (prefix: string) => (range: { from: string; to: string | null }) =>
  range.from >= `${prefix}/` && range.to !== null && range.to <= `${prefix}0`;

/** Owns `own/`, reads `shared/` except for one value, and has no access to anything else. */
const LIMITED: AccessPolicy = {
  reason: "only own/ is yours",
  features: ["keys", "leases", "locks", "status"],
  mayRead: (range) => within("own")(range) || within("shared")(range),
  mayPut: (key) => key.startsWith("own/"),
  mayDelete: within("own"),
  mayCompareRevisions: within("other"),
  masked: ["shared/masked"],
};
const LOCKED_OUT: AccessPolicy = { ...LIMITED, reason: "locked out", features: [] };

const authorizer: Authorizer = {
  dependsOn: ["lock-out"],
  identify:
    async ({ listener }) =>
    (state): Access => {
      if (state.get("lock-out") !== undefined) return LOCKED_OUT;
      return listener === "peer" ? "full" : LIMITED;
    },
};

const DENIED = { code: "permission-denied", message: expect.stringContaining(LIMITED.reason) };
const bytes = (text: string) => Buffer.from(text);
const text = (value: Uint8Array | undefined) => Buffer.from(value ?? []).toString();

let store: StoreMember;
let kv: KeyValueClient;
let url: string;
let foreignLease: bigint;

beforeAll(async () => {
  store = await startStore({ authorizer });
  url = store.clientUrls[0] ?? "";
  kv = connect({ endpoints: [url], timeoutMs: 30_000 });
  foreignLease = (await store.local.leaseGrant(600)).id;
  await store.local.put("other/key", "secret", { lease: foreignLease });
  await store.local.put("shared/masked", "secret");
  await store.local.put("shared/plain", "visible");
});

afterAll(async () => {
  await kv.close();
  await store.stop();
});

const first = (watch: AsyncIterable<unknown>) => watch[Symbol.asyncIterator]().next();
const nested = (op: object) =>
  kv.txn({
    compare: [],
    success: [],
    failure: [{ type: "txn", request: { compare: [], success: [], failure: [op] } }],
  } as never);
const post = (path: string, body: object) =>
  fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });

describe("a limited connection", () => {
  it("compares the revision of a key whose value it may not read", async () => {
    const isCreated = (key: string) =>
      kv.txn({
        compare: [{ key: bytes(key), target: "mod", result: "greater", revision: 0 }],
        success: [],
      });
    expect(await isCreated("other/key")).toMatchObject({ succeeded: true });
    await expect(isCreated("third/key")).rejects.toMatchObject(DENIED);
  });

  it.each<[string, () => Promise<unknown>]>([
    ["a foreign key", () => kv.get("other/key")],
    ["a range that reaches past its keys", () => kv.range("own/", { rangeEnd: "p" })],
    ["a range without an end", () => kv.range("own/", { rangeEnd: "\0" })],
    ["a streamed range", () => first(kv.rangeStream("other/", { prefix: true }))],
    ["a watch", () => first(kv.watch("other/", { prefix: true }))],
    ["a put", () => kv.put("shared/plain", "x")],
    ["a delete", () => kv.delete("o", { prefix: true })],
    ["a nested range", () => nested({ type: "range", request: { key: bytes("other/key") } })],
    ["a nested delete", () => nested({ type: "delete", request: { key: bytes("other/key") } })],
    [
      "a nested put",
      () => nested({ type: "put", request: { key: bytes("other/key"), value: bytes("x") } }),
    ],
    ...["other/key", "shared/masked"].map((key): [string, () => Promise<unknown>] => [
      `a comparison with ${key}`,
      () =>
        kv.txn({
          compare: [{ key: bytes(key), target: "value", result: "less", value: bytes("t") }],
          success: [],
        }),
    ]),
    [
      "a masked key in a transaction",
      () => nested({ type: "range", request: { key: bytes("shared/masked") } }),
    ],
    ["sorting by a masked value", () => kv.range("shared/", { prefix: true, sortTarget: "value" })],
    ["attaching to a foreign lease", () => kv.put("own/a", "x", { lease: foreignLease })],
    ["renewing a foreign lease", () => kv.leaseKeepAlive(foreignLease)],
    ["revoking a foreign lease", () => kv.leaseRevoke(foreignLease)],
    ["the keys of a foreign lease", () => kv.leaseTimeToLive(foreignLease, { keys: true })],
    ["choosing a lease ID", () => kv.leaseGrant(60, { id: 7n })],
    ["compaction", () => kv.compact(2)],
    ["a hash", () => kv.hashKv(url)],
    ["a new member", () => kv.cluster.add(["http://127.0.0.1:1"], { learner: true })],
    ["the list of limits", () => kv.limits.list()],
  ])("is refused %s", async (_, request) => {
    await expect(request()).rejects.toMatchObject(DENIED);
  });

  it.each<[string, object]>([
    ["kv/range", { key: btoa("other/key") }],
    ["lock/lock", { name: btoa("other") }],
    ["election/leader", { name: btoa("other") }],
    ["maintenance/snapshot", {}],
    ["maintenance/defragment", {}],
    ["maintenance/alarm", { action: "ACTIVATE", alarm: "NOSPACE" }],
    ["auth/user/add", { name: "root", password: "x" }],
  ])("is refused %s on the JSON gateway", async (path, body) => {
    const response = await post(path, body);
    expect([response.status, await response.text()]).toEqual([
      403,
      expect.stringContaining(LIMITED.reason),
    ]);
  });

  it("uses its own keys, leases and locks", async () => {
    const { id } = await kv.leaseGrant(600);
    const emptyForeign = await store.local.leaseGrant(600);
    const listed = await kv.leases();
    expect([id, emptyForeign.id, foreignLease].filter((each) => listed.includes(each))).toEqual([
      id,
    ]);
    await kv.put("own/leased", "mine", { lease: id });
    expect(await kv.leaseKeepAlive(id)).toBe(600);
    expect((await kv.leaseTimeToLive(id, { keys: true })).keys.map(text)).toEqual(["own/leased"]);
    expect((await post("lock/lock", { name: btoa("own/lock"), lease: `${id}` })).status).toBe(200);
    await kv.leaseRevoke(id);
    expect(await kv.get("own/leased")).toBeNull();
    await store.local.leaseRevoke(emptyForeign.id);
  });

  it("reads a masked value as empty, in ranges, history and watches", async () => {
    const { revision } = await store.local.put("shared/masked", "newer secret");
    for (const at of [0, revision - 1]) {
      const { kvs } = await kv.range("shared/", { prefix: true, revision: at });
      expect(kvs.map(({ value }) => text(value))).toEqual(["", "visible"]);
    }
    const watch = kv.watch("shared/", { prefix: true, startRevision: revision, prevKv: true });
    for await (const { events } of watch) {
      expect(events.map(({ kv, prevKv }) => [kv.key, kv.value, prevKv?.value].map(text))).toEqual([
        ["shared/masked", "", ""],
      ]);
      break;
    }
  });
});

it("ends open watches and closes the peer port when access is withdrawn", async () => {
  await using member = await startStore({ authorizer });
  await using client = connect({ endpoints: member.clientUrls, timeoutMs: 30_000 });
  const watch = client.watch("own/", { prefix: true, startRevision: 1 })[Symbol.asyncIterator]();
  await client.put("own/a", "1");
  await watch.next();
  expect((await fetch(`${member.peerUrls[0]}/members`)).status).toBe(200);
  await member.local.put("lock-out", "");
  await member.local.put("own/a", "2");
  await expect(watch.next()).rejects.toThrow("permission denied: locked out");
  for (const place of [`${member.peerUrls[0]}/members`, `${member.clientUrls[0]}/metrics`]) {
    await expect.poll(async () => (await fetch(place)).status).toBe(403);
  }
});

it("changes several members at once, and lets a learner serve", async () => {
  await using cluster = await startCluster(3, { authorizer, learnersServe: true });
  const leader = () => cluster.members.find((member) => member.status().isLeader);
  await expect.poll(() => leader()?.status().inSync.length, { timeout: 30_000 }).toBe(3);
  const demote = async () => {
    const { memberId, changeMembers } = leader() as StoreMember;
    const others = cluster.members.filter((member) => member.memberId !== memberId);
    await changeMembers.call(leader(), { demote: others.map((member) => member.memberId) });
    return others;
  };
  let learners: StoreMember[] = [];
  // Members publish their names at first, and only one change runs at a time.
  await expect.poll(async () => (learners = await demote()), { timeout: 30_000 }).toHaveLength(2);
  const [learner] = learners as [StoreMember];
  await learner.local.put("own/a", "through a learner");
  expect(learner.status().members.filter((member) => member.learner)).toHaveLength(2);
  const { id } = await learner.local.leaseGrant(600);
  expect(await learner.local.leaseKeepAlive(id)).toBe(600);
});
