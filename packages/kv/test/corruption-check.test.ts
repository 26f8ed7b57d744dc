import { expect, test } from "vitest";
import { startStore } from "../src/index.js";
import { CorruptionCheck, differing } from "../src/member/tasks/corruption-check.js";
import type { Backend } from "../src/server/backend.js";
import { consensusId, encodeAttributes } from "../src/server/member-record.js";
import { MvccStore } from "../src/store/mvcc-store.js";
import { startCluster } from "./support/cluster.js";

test("members whose data differ at one revision get the CORRUPT alarm", async () => {
  await using good = await startStore({ name: "good" });
  await using bad = await startStore({ name: "bad" });
  await good.local.put("a", "1");
  await bad.local.put("a", "2");
  const store = new MvccStore();
  const request = { key: Buffer.from("a"), value: Buffer.from("1") };
  store.apply([{ index: 1, term: 1, command: { type: "put", request } }]);
  const raised: unknown[] = [];
  const members = [good, bad].map(({ memberId, name, peerUrls }) => ({
    id: consensusId(memberId),
    context: encodeAttributes({ name, peerUrls, clientUrls: [] }),
  }));
  const backend = {
    store,
    memberId: 1n,
    log: { isLeader: true, members: () => members },
    alarms: { change: async (change: unknown) => raised.push(change) },
  };
  const check = new CorruptionCheck(backend as unknown as Backend, null, 60_000);
  check.stop();
  expect(await check.check()).toEqual([bad.memberId]);
  expect(raised).toEqual([{ action: "activate", member: bad.memberId, alarm: "corrupt" }]);
});

test("the majority's hash is taken as correct, or the leader's if there is no majority", () => {
  const hashes = (...all: number[]) => all.map((hash, i) => ({ id: BigInt(i), hash }));
  expect(differing(hashes(7, 8, 8), 3)).toEqual([0n]);
  expect(differing(hashes(7, 8), 3)).toEqual([1n]);
  expect(differing(hashes(7, 7), 3)).toEqual([]);
});

test("frequent checks raise no alarm on a healthy cluster", async () => {
  await using cluster = await startCluster(3, { corruptCheckMs: 20 });
  const [first] = cluster.members;
  const end = performance.now() + 500;
  for (let n = 0; performance.now() < end; n++) await first?.local.put(`${n % 10}`, `${n}`);
  const health = await fetch(`${cluster.endpoints[0]}/health`);
  expect(await health.json()).toEqual({ health: "true" });
});
