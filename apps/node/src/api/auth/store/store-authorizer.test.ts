import { type StoreMember, startStore } from "@flotilla/kv";
import { connect, type KeyValueClient } from "@flotilla/kv/client";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { registryKeys } from "../../../state/keys.js";
import { SnapshotWatch } from "../snapshot-watch.js";
import { StoreAuthorizer } from "./store-authorizer.js";

const KEYS = ["/app/colour", "/site-shop/a", "/site.private/secrets/a", "/site/units/a", "/zoo"];
let member: StoreMember;
let admin: KeyValueClient;

beforeAll(async () => {
  const options = { keys: registryKeys("/site/"), domain: "test", view: () => undefined };
  member = await startStore({ authorizer: new SnapshotWatch(new StoreAuthorizer(options)) });
  admin = connect({ endpoints: member.clientUrls, timeoutMs: 30_000 });
});
beforeEach(async () => {
  for (const key of KEYS) await member.local.put(key, "1");
});
afterAll(async () => {
  await admin.close();
  await member.stop();
});

async function expectRefusal(request) {
  await expect(request).rejects.toThrow("reaches the cluster's own records");
  expect((await member.local.range("/", { prefix: true })).count).toBe(KEYS.length);
}

it.each([
  ["", { prefix: true }],
  ["/", { prefix: true }],
  ["/site", { prefix: true }],
  ["/site/", { prefix: true }],
  ["/site.", { prefix: true }],
  ["/app", { rangeEnd: "/site.private/t" }],
  ["/site/units/", { rangeEnd: "\0" }],
])("refuses an admin's deletion of %j with %j", (key, range) =>
  expectRefusal(admin.delete(key, range)),
);

it("refuses such a deletion in a nested transaction", () => {
  const all = { type: "delete", request: { key: Buffer.from("/"), rangeEnd: Buffer.from("0") } };
  const inner = { type: "txn", request: { compare: [], success: [all], failure: [] } };
  return expectRefusal(admin.txn({ compare: [], success: [inner], failure: [] }));
});

it.each(["/app", "/site-", "/site/units/", "/site.private/secrets/", "/z"])(
  "deletes the prefix %s",
  async (prefix) => {
    expect((await admin.delete(prefix, { prefix: true })).deleted).toBe(1);
  },
);
