import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { startMember, startStore } from "../src/index.js";
import { authorityOf, signedBy } from "../src/tls/certificate.js";
import { type Cluster, startCluster } from "./support/cluster.js";
import { etcdctl, hasEtcdctl, NO_ETCDCTL } from "./support/etcd.js";
import { ROOT as ROOTS_LOGIN, requireLogins } from "./support/security.js";
import { temporaryDirectory } from "./support/temporary.js";

const ROOT = "--user=root:secret";
const ANN = "--user=ann:ann-secret";
const ANNS_LOGIN = { username: "ann", password: "ann-secret" };

/** Root, and ann who may read and write under a/, and read what lies between there and b0. */
async function setUp(ctl: (...args: string[]) => Promise<string>): Promise<void> {
  await ctl("user", "add", "root:secret");
  await ctl("user", "add", "ann:ann-secret");
  await ctl("user", "grant-role", "root", "root");
  await ctl("role", "add", "staff");
  await ctl("role", "grant-permission", "--prefix", "staff", "readwrite", "a/");
  await ctl("role", "grant-permission", "staff", "read", "a0", "b0");
  await ctl("user", "grant-role", "ann", "staff");
  await ctl("auth", "enable");
}

describe.skipIf(!hasEtcdctl).each([1, 3])(`auth with %i member(s)${NO_ETCDCTL}`, (size) => {
  let cluster: Cluster;
  const ctl = (...args: string[]): Promise<string> => etcdctl(cluster.endpoints, ...args);

  // Eight runs of etcdctl, two of which derive a key from a password.
  beforeAll(async () => {
    cluster = await startCluster(size, { snapshotCount: 20, bcryptCost: 4 });
    await setUp(ctl);
  });
  afterAll(async () => await cluster[Symbol.asyncDispose]());

  test("anonymous requests are refused, and users are limited to their key ranges", async () => {
    await expect(ctl("get", "a/1")).rejects.toThrow("user name is empty");
    await expect(ctl("put", "a/1", "x")).rejects.toThrow("user name is empty");
    await expect(ctl("get", "a/1", "--user=ann:wrong")).rejects.toThrow("invalid user ID");
    expect(await ctl("put", "a/1", "x", ANN)).toBe("OK\n");
    expect(await ctl("get", "a/", "--prefix", ANN)).toBe("a/1\nx\n");
    // Two grants side by side are one.
    expect(await ctl("get", "a/", "b0", ANN)).toBe("a/1\nx\n");
    await expect(ctl("put", "b/1", "x", ANN)).rejects.toThrow("permission denied");
    await expect(ctl("get", "", "--prefix", ANN)).rejects.toThrow("permission denied");
    await expect(ctl("del", "a/", "c", ANN)).rejects.toThrow("permission denied");
    expect(await ctl("put", "c", "x", ROOT)).toBe("OK\n");
  });

  test("only root may administer; users may read their own user and roles", async () => {
    await expect(ctl("user", "list", ANN)).rejects.toThrow("permission denied");
    await expect(ctl("role", "add", "more", ANN)).rejects.toThrow("permission denied");
    await expect(ctl("member", "add", "x", "--peer-urls=http://127.0.0.1:1", ANN)).rejects.toThrow(
      "permission denied",
    );
    expect(await ctl("user", "get", "ann", ANN)).toContain("staff");
    expect(await ctl("role", "get", "staff", ANN)).toContain("[a/, a0) (prefix a/)");
    await ctl("role", "add", "root", ROOT);
    expect(await ctl("role", "get", "root", ROOT)).toMatch(
      /KV Read:\n\t\[, <open ended>.*KV Write:/s,
    );
    expect(await ctl("user", "list", ROOT)).toBe("ann\nroot\n");
    await expect(ctl("user", "delete", "root", ROOT)).rejects.toThrow("invalid auth management");
    await expect(ctl("user", "add", "ann:x", ROOT)).rejects.toThrow("user name already exists");
    await expect(ctl("role", "grant-permission", "staff", "read", "b", "a", ROOT)).rejects.toThrow(
      "invalid auth management",
    );
  });

  test("a user cannot revoke or use a lease attached to keys outside their permissions", async () => {
    const id = / (\w+) granted/.exec(await ctl("lease", "grant", "100", ROOT))?.[1] as string;
    await ctl("put", "c/leased", "x", `--lease=${id}`, ROOT);
    await expect(ctl("lease", "revoke", id, ANN)).rejects.toThrow("permission denied");
    await expect(ctl("put", "a/2", "x", `--lease=${id}`, ANN)).rejects.toThrow("permission denied");
    await expect(ctl("lease", "timetolive", id, "--keys", ANN)).rejects.toThrow(
      "permission denied",
    );
    expect(await ctl("lease", "timetolive", id, "--keys", ROOT)).toContain("c/leased");
  });

  test("leases live on at every member, for users who may write their keys", async () => {
    const id = / (\w+) granted/.exec(await ctl("lease", "grant", "100", ANN))?.[1] as string;
    await ctl("put", "a/leased", "x", `--lease=${id}`, ANN);
    const keepAlive = ["lease", "keep-alive", "--once", id];
    for (const [i, endpoint] of cluster.endpoints.entries()) {
      expect(await etcdctl([endpoint], ...keepAlive, ANN)).toContain("keepalived with TTL(100)");
      expect(await etcdctl([endpoint], "lease", "timetolive", id, ANN)).toContain("remaining");
      expect(await cluster.members[i]?.local.leaseKeepAlive(BigInt(`0x${id}`))).toBe(100);
    }
    await ctl("put", "c/leased", "x", `--lease=${id}`, ROOT);
    await using client = connect({ endpoints: cluster.endpoints });
    await using ann = connect({ endpoints: cluster.endpoints, auth: ANNS_LOGIN });
    const lease = BigInt(`0x${id}`);
    await expect(client.leaseKeepAlive(lease)).rejects.toMatchObject({ code: "user-empty" });
    await expect(ann.leaseKeepAlive(lease)).rejects.toMatchObject({ code: "permission-denied" });
  });

  test("the leader's lease routes on the peer port require the cluster ID header", async () => {
    const { id } = await cluster.members[0]!.local.leaseGrant(100);
    const leader = await cluster.leader();
    const named = { "x-etcd-cluster-id": leader.clusterId.toString(16) };
    for (const [method, path] of Object.entries({ GET: "leases", POST: "leases/renew" })) {
      const url = `${leader.peerUrls[0]}/${path}/${id}`;
      expect((await fetch(url, { method })).status).toBe(400);
      expect((await fetch(url, { method, headers: named })).status).toBe(200);
    }
  });

  test("the process itself is trusted; users outlive a restart by snapshot and log", async () => {
    for (let i = 0; i < 60; i++) await cluster.members[0]?.local.put("local", `${i}`);
    await cluster.members[0]?.stop();
    const member = await cluster.restart(0);
    await member.ready();
    await expect(etcdctl(member.clientUrls, "get", "local")).rejects.toThrow("user name is empty");
    expect(await etcdctl(member.clientUrls, "get", "local", ROOT)).toContain("59");
  });

  test("revoking a role applies at once, and disabling auth allows anonymous requests", async () => {
    await ctl("user", "revoke-role", "ann", "staff", ROOT);
    await expect(ctl("get", "a/1", ANN)).rejects.toThrow("permission denied");
    await ctl("auth", "disable", ROOT);
    expect(await ctl("get", "a/1")).toBe("a/1\nx\n");
  });
});

test("writes go on while roles are changed", async () => {
  await using store = await startStore();
  const options = { endpoints: store.clientUrls };
  await requireLogins(options);
  await using root = connect({ ...options, auth: ROOTS_LOGIN });
  await root.auth.addRole("staff");
  const login = { name: ROOTS_LOGIN.username, password: ROOTS_LOGIN.password };
  const ask = async (path: string, token: string, body: object): Promise<{ token?: string }> => {
    const headers = { authorization: token };
    const request = { method: "POST", headers, body: JSON.stringify(body) };
    const answer = await fetch(`${store.clientUrls[0]}/v3/${path}`, request);
    if (!answer.ok) throw new Error(await answer.text());
    return (await answer.json()) as { token?: string };
  };
  const { token = "" } = await ask("auth/authenticate", "", login);
  // With or without HTTP's name of the scheme.
  await ask("kv/put", `Bearer ${token}`, { key: "YQ==", value: "Yg==" });
  let changing = true;
  const changes = (async () => {
    for (let n = 0; n < 30; n++) await root.auth.grantPermission("staff", "readwrite", `k${n}`);
    changing = false;
  })();
  const write = async (): Promise<void> => {
    while (changing) await ask("kv/put", token, { key: "YQ==", value: "Yg==" });
  };
  await Promise.all([changes, write(), write(), write(), write()]);
});

test("a member raises its own alarm, and compacts, without being a user", async () => {
  await using store = await startStore({ quotaBytes: 2 ** 20, keepHistoryMs: 500 });
  await requireLogins({ endpoints: store.clientUrls });
  await using root = connect({ endpoints: store.clientUrls, auth: ROOTS_LOGIN });
  for (let i = 0; i < 30; i++) await root.put("a", `${i}`);
  const old = (): Promise<unknown> => root.range("a", { revision: 2 });
  await expect.poll(() => old().catch(({ code }) => code)).toBe("compacted");
  const value = new Uint8Array(2 ** 20);
  await expect(root.put("b", value)).rejects.toMatchObject({ code: "no-space" });
  const [alarm] = await root.maintenance.alarms();
  expect(alarm).toMatchObject({ type: "no-space" });
  if (alarm !== undefined) await root.maintenance.disarm(alarm);
  await root.put("c", "1");
});

test.skipIf(!hasEtcdctl)(`a certificate's common name is its user${NO_ETCDCTL}`, async () => {
  await using directory = await temporaryDirectory();
  const file = (name: string): string => join(directory.path, name);
  const authority = await authorityOf("auth tests");
  await writeFile(file("ca.crt"), authority.cert);
  const pairs = { server: "server", ann: "ann", stranger: "stranger" };
  for (const [name, subject] of Object.entries(pairs)) {
    const { cert, key } = await signedBy(authority, ["127.0.0.1"], subject);
    await writeFile(file(`${name}.crt`), cert);
    await writeFile(file(`${name}.key`), key);
  }
  await using member = await startMember({
    listenClientUrls: ["https://127.0.0.1:0"],
    clientTls: {
      certFile: file("server.crt"),
      keyFile: file("server.key"),
      trustedCaFile: file("ca.crt"),
      clientCertAuth: true,
    },
  });
  await member.ready();
  const ctl = (who: string, ...args: string[]): Promise<string> =>
    etcdctl(
      member.clientUrls,
      `--cacert=${file("ca.crt")}`,
      `--cert=${file(`${who}.crt`)}`,
      `--key=${file(`${who}.key`)}`,
      ...args,
    );
  await setUp((...args) => ctl("server", ...args));
  expect(await ctl("ann", "put", "a/1", "x")).toBe("OK\n");
  await expect(ctl("ann", "put", "c", "x")).rejects.toThrow("permission denied");
  await expect(ctl("stranger", "put", "a/1", "x")).rejects.toThrow("permission denied");
  // A token counts more than the certificate.
  expect(await ctl("stranger", "put", "c", "x", ROOT)).toBe("OK\n");
});
