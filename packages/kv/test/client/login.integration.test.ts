import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { type ConnectOptions, connect } from "../../src/client/index.js";
import { startCluster } from "../support/cluster.js";
import { hasEtcd, NO_ETCD, startRealEtcd } from "../support/etcd.js";
import { ownTimeOf } from "../support/own-time.js";
import { startProxies } from "../support/proxy.js";
import { ROOT, requireLogins } from "../support/security.js";
import { temporaryDirectory } from "../support/temporary.js";

const ALICE = { username: "alice", password: "wonder" };

/** Each of: a store without auth yet, and how to reach it. */
const stores = [
  { name: "our server", available: true, start: () => startCluster(1) },
  { name: `Debian's etcd${NO_ETCD}`, available: hasEtcd, start: () => startRealEtcd(1) },
];

async function makeAlice(options: ConnectOptions): Promise<void> {
  await using root = connect({ ...options, auth: ROOT });
  await root.auth.addUser(ALICE.username, ALICE.password);
  await root.auth.addRole("readers");
  await root.auth.grantPermission("readers", "readwrite", "hers/", { prefix: true });
  await root.auth.grantRole("alice", "readers");
}

test.each(stores.filter(({ available }) => available))(
  "a client of $name goes on when auth is enabled, and when users and roles change",
  async ({ start }) => {
    await using store = await start();
    const options = { endpoints: store.endpoints };
    await using early = connect({ ...options, auth: ROOT });
    await early.put("before", "1");
    await requireLogins(options);
    await early.put("after", "1");

    await makeAlice(options);
    await using alice = connect({ ...options, auth: ALICE });
    await alice.put("hers/a", "1");
    await expect(alice.get("others")).rejects.toMatchObject({ code: "permission-denied" });
    // The token is now of an older revision of users and roles.
    await early.auth.grantPermission("readers", "read", "others");
    expect(await alice.get("others")).toBeNull();
    expect(await early.auth.rolesOf("alice")).toEqual(["readers"]);
    expect(await early.auth.users()).toEqual(["alice", "root"]);

    await using nobody = connect(options);
    await expect(nobody.get("hers/a")).rejects.toMatchObject({ code: "user-empty" });
    await using wrong = connect({ ...options, auth: { ...ALICE, password: "x" } });
    await expect(wrong.get("hers/a")).rejects.toMatchObject({ code: "auth-failed" });
    const watch = alice.watch("forbidden")[Symbol.asyncIterator]();
    await expect(watch.next()).rejects.toMatchObject({ code: "permission-denied" });
  },
);

test("a server that hangs at the first login holds up neither writes nor watches elsewhere", async () => {
  await using cluster = await startCluster(1);
  const [url] = cluster.endpoints as [string];
  await requireLogins({ endpoints: [url] });
  await using proxies = await startProxies([url, url]);
  proxies.all[0]?.block();
  await using root = connect({ endpoints: proxies.urls, auth: ROOT });
  // One of them begins at the server that hangs.
  const watches = ["a", "b"].map((key) => root.watch(key, { startRevision: 1 }));
  const seen = watches.map((watch) => watch[Symbol.asyncIterator]().next());
  const took = await ownTimeOf(async () => {
    await Promise.all(["a", "b"].map((key) => root.put(key, "1")));
    await Promise.all(seen);
  });
  expect(took).toBeLessThan(3_000);
});

test("a snapshot is saved though the login has ended meanwhile", async () => {
  await using cluster = await startCluster(1, { authTokens: { ttlSeconds: 1 } });
  const options = { endpoints: cluster.endpoints };
  await requireLogins(options);
  await using root = connect({ ...options, auth: ROOT });
  await root.put("a", "1");
  await using directory = await temporaryDirectory();
  await sleep(2_500);
  const { bytes } = await root.maintenance.saveSnapshot(
    cluster.endpoints[0]!,
    `${directory.path}/snapshot`,
  );
  expect(bytes).toBeGreaterThan(0);
});

test("calls, keep-alives and watches continue after a member restart invalidates tokens", async () => {
  await using cluster = await startCluster(1);
  const options = { endpoints: cluster.endpoints };
  await requireLogins(options);
  await makeAlice(options);
  await using alice = connect({ ...options, auth: ALICE, timeoutMs: 10_000 });
  const { id } = await alice.leaseGrant(60);
  const { revision } = await alice.put("hers/a", "1");
  const watch = alice.watch("hers/", { prefix: true, startRevision: revision });
  const iterator = watch[Symbol.asyncIterator]();
  expect((await iterator.next()).value?.revision).toBe(revision);
  await cluster.members[0]?.stop();
  await cluster.restart(0);
  expect(await alice.leaseKeepAlive(id)).toBe(60);
  const second = await alice.put("hers/a", "2");
  expect((await iterator.next()).value?.revision).toBe(second.revision);
  await iterator.return?.();
});
