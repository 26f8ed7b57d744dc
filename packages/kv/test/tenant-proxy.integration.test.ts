import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../src/client/index.js";
import {
  type StoreMember,
  startStore,
  startTenantProxy,
  type TenantProxy,
  tenantPassword,
} from "../src/index.js";
import { Budget } from "../src/proxy/tenants/budget.js";
import { etcdctl, hasEtcdctl } from "./support/etcd.js";

const secret = "secret";
const bytes = (text: string) => Buffer.from(text);
const text = (value: Uint8Array) => Buffer.from(value).toString();
const put = (key: string, more = {}) => ({
  type: "put",
  request: { key: bytes(key), value: bytes("v"), ...more },
});
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

let store: StoreMember;
let proxy: TenantProxy;
const startProxy = () => startTenantProxy({ endpoints: store.clientUrls, prefix: "/t/", secret });

function login(username: string, { url } = proxy, password = tenantPassword(secret, username)) {
  const kv = connect({ endpoints: [url], auth: { username, password } });
  onTestFinished(() => kv.close());
  return kv;
}

async function post(path: string, body: object, authorization?: string) {
  const headers = authorization ? { authorization } : {};
  const init = { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`${proxy.url}/v3/${path}`, init);
  return { status: response.status, body: await response.text() };
}

beforeAll(async () => {
  store = await startStore();
  proxy = await startProxy();
  await store.local.put("/cluster/key", "private");
  await store.local.put("/t/other/keys/key", "private");
});
afterAll(async () => {
  await proxy.stop();
  await store.stop();
});

test("ranges, transactions, deletes and watches reach only the tenant's keys", async () => {
  const kv = login("o");
  await kv.put("key", "own");
  const all = await kv.range("", { prefix: true });
  expect(all.kvs.map(({ key, value }) => [text(key), text(value)])).toEqual([["key", "own"]]);

  const allAreOwn = { target: "value", result: "equal", value: bytes("own"), ...EVERYTHING };
  const nested = {
    compare: [allAreOwn],
    success: [{ type: "range", request: EVERYTHING }],
    failure: [],
  };
  const { responses } = await kv.txn({ compare: [], success: [{ type: "txn", request: nested }] });
  expect(responses[0].result.responses[0].result.count).toBe(1);

  await store.local.put("/t/other/keys/later", "private");
  expect((await kv.delete("", { prefix: true })).deleted).toBe(1);
  const seen = [];
  for await (const { events } of kv.watch("", { prefix: true, startRevision: 1 })) {
    seen.push(...events.map(({ type, kv }) => `${type} ${text(kv.key)}`));
    if (seen.includes("delete key")) break;
  }
  expect(seen).toEqual(["put key", "delete key"]);
  expect((await store.local.range("", { prefix: true })).count).toBe(3);
});

test("a lease belongs to its tenant, at every proxy", async () => {
  await using second = await startProxy();
  const [owner, other] = [login("owner", second), login("neighbour")];
  const { id } = await login("owner").leaseGrant(60);
  const { id: clusters } = await store.local.leaseGrant(60);
  for (const lease of [id, clusters]) {
    const attempts = [
      () => other.leaseRevoke(lease),
      () => other.leaseKeepAlive(lease),
      () => other.put("key", "v", { lease }),
      () => other.txn({ compare: [], success: [], failure: [put("key", { lease })] }),
    ];
    for (const attempt of attempts) {
      await expect(attempt()).rejects.toMatchObject({ code: "lease-not-found" });
    }
  }
  await expect(other.leaseGrant(60, { id: 7n })).rejects.toMatchObject({
    code: "permission-denied",
  });
  const token = `${tenantPassword(secret, "neighbour")}.neighbour`;
  expect((await post("lease/timetolive", { ID: `${id}` }, token)).body).toContain('"TTL":"-1"');
  expect((await post("lease/leases", {}, token)).body).not.toContain("ID");

  await owner.put("key", "v", { lease: id });
  expect(await owner.leaseKeepAlive(id)).toBe(60);
  await owner.leaseRevoke(id);
  expect((await store.local.range("/t/owner/", { prefix: true })).count).toBe(0);
});

test("the JSON gateway needs a login, and offers no administration", async () => {
  const range = { key: "AA==", range_end: "AA==" };
  const password = tenantPassword(secret, "json");
  expect((await post("kv/range", range)).body).toContain("user name is empty");
  expect((await post("kv/range", range, `${password}.other`)).body).toContain("invalid auth token");
  expect((await post("auth/authenticate", { name: "other", password })).body).toContain(
    "authentication failed",
  );
  const { token } = JSON.parse((await post("auth/authenticate", { name: "json", password })).body);
  expect((await post("kv/put", { key: "YQ==", value: "Yg==" }, token)).status).toBe(200);
  expect(JSON.parse((await post("kv/range", range, token)).body).count).toBe("1");
  expect((await post("cluster/member/list", {})).body).toContain(proxy.url);
  for (const path of [
    "kv/compaction",
    "maintenance/snapshot",
    "cluster/member/remove",
    "limits/set",
    "auth/enable",
    "lock/lock",
  ]) {
    expect((await post(path, {}, token)).status, path).toBe(405);
  }
});

test("sizes and leases are limited", async () => {
  const kv = login("limited");
  await expect(kv.put("key", "x".repeat(16_384))).rejects.toMatchObject({
    code: "request-too-large",
  });
  const ranges = Array(5).fill({ type: "range", request: EVERYTHING });
  await expect(kv.txn({ compare: [], success: ranges })).rejects.toMatchObject({
    code: "too-many-ops",
  });
  await store.limits.set("/t/limited/", { keys: 1 });
  await kv.leaseGrant(60);
  await expect(kv.leaseGrant(60)).rejects.toMatchObject({ code: "prefix-quota" });
});

test("a busy tenant is refused, but keeps its leases, and other tenants are served", async () => {
  const kv = login("busy");
  const { id } = await kv.leaseGrant(60);
  // Without refills, the outcome does not depend on the machine's speed.
  const charge = vi.spyOn(Budget.prototype, "charge").mockImplementation(() => {});
  onTestFinished(() => charge.mockRestore());
  // The gRPC client would repeat a refused request.
  const token = `${tenantPassword(secret, "busy")}.busy`;
  const body = { key: "YQ==", value: Buffer.alloc(15_000).toString("base64") };
  const puts = Array.from({ length: 25 }, () => post("kv/put", body, token));
  const answers = await Promise.all(puts);
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200, 429]));
  expect(await kv.leaseKeepAlive(id)).toBe(60);
  await login("quiet").put("key", "v");
});

test("a budget allows a burst, then paces requests, and makes later ones pay for large answers", () => {
  let now = 0;
  const budget = new Budget(() => now);
  expect([budget.reserve(200), budget.reserve(50), budget.reserve(50)]).toEqual([0, 500, 1_000]);
  expect(() => budget.reserve(1)).toThrow("too many requests");
  now = 60_000;
  budget.charge(400);
  expect(() => budget.reserve(1)).toThrow("too many requests");
  now += 2_500;
  expect(budget.reserve(1)).toBe(0);
});

test.runIf(hasEtcdctl)("etcdctl takes a lock", async () => {
  const user = `--user=ctl:${tenantPassword(secret, "ctl")}`;
  expect(await etcdctl([proxy.url], user, "lock", "job", "echo", "locked")).toBe("locked\n");
});
