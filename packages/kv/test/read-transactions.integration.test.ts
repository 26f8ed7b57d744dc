import { expect, test } from "vitest";
import type { Transaction } from "../src/client/index.js";
import { connect } from "../src/client/index.js";
import { startStore } from "../src/index.js";
import { startCluster } from "./support/cluster.js";
import { ROOT, requireLogins } from "./support/security.js";

const key = Buffer.from("a");
const get = (serializable = false) => ({ type: "range" as const, request: { key, serializable } });

test("a transaction that changes nothing leaves no entry in the log, and sees what was written", async () => {
  await using cluster = await startCluster(3);
  const [first, second] = cluster.members;
  const settled = (): boolean => first?.status().members.every(({ name }) => name !== "") === true;
  await expect.poll(settled).toBe(true);
  for (let n = 1; n <= 20; n++) {
    await first?.local.put("a", `${n}`);
    const { raftIndex, revision } = first!.status();
    const nested = { compare: [], success: [get()], failure: [] };
    const result = await second?.local.txn({
      compare: [{ key, target: "version", result: "equal", revision: n }],
      success: [get(), { type: "txn", request: nested }],
    });
    expect(result).toMatchObject({ succeeded: true, revision });
    expect(result?.responses[0]).toMatchObject({ result: { kvs: [{ version: n }] } });
    expect(first?.status().raftIndex).toBe(raftIndex);
  }
});

test("without a quorum a transaction succeeds only if all its reads are serializable", async () => {
  await using cluster = await startCluster(2);
  const [first, second] = cluster.members;
  await first?.local.put("a", "1");
  await second?.stop();
  expect(await first?.local.txn({ compare: [], success: [get(true)] })).toMatchObject({
    succeeded: true,
  });
  const refused = { code: expect.stringMatching(/timeout|no-leader/) };
  await expect(
    first?.local.txn({ compare: [], success: [get(true), get()] }),
  ).rejects.toMatchObject(refused);
});

test("a read-only transaction requires authorization", async () => {
  await using store = await startStore();
  await requireLogins({ endpoints: store.clientUrls });
  await using nobody = connect({ endpoints: store.clientUrls });
  await using root = connect({ endpoints: store.clientUrls, auth: ROOT });
  await expect(nobody.txn({ compare: [], success: [get()] })).rejects.toMatchObject({
    code: "user-empty",
  });
  expect(await root.txn({ compare: [], success: [get()] })).toMatchObject({ succeeded: true });
});

test.each<[string, unknown]>([
  ["result", { compare: [{ key, target: "version", result: "=", revision: 1 }] }],
  ["target", { compare: [{ key, target: "size", result: "equal", revision: 1 }] }],
  ["order", { success: [{ type: "range", request: { key, sortOrder: "up" } }] }],
])("an unknown %s is refused, and the store goes on", async (_, request) => {
  await using store = await startStore();
  const put = { type: "put" as const, request: { key, value: key } };
  const { compare = [], success = [] } = request as Partial<Transaction>;
  const txn = { compare, success: [put, ...success] };
  await expect(store.local.txn(txn)).rejects.toMatchObject({
    message: expect.stringContaining("is not one of"),
  });
  await store.local.put("a", "1");
});
