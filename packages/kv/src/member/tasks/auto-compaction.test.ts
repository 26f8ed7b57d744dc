import { expect, test, vi } from "vitest";
import type { Backend } from "../../server/backend.js";
import { MvccStore } from "../../store/mvcc-store.js";
import { AutoCompaction, type HistoryKept } from "./auto-compaction.js";

const MINUTE = 60_000;

/** Looks every minute at a store that grows by 100 revisions in each; the last compaction after each look. */
function compactions(kept: HistoryKept, minutes: number): number[] {
  let now = 0;
  const store = { revision: 1, compactRevision: 0 };
  const log = {
    isLeader: true,
    propose: async ({ revision }: { readonly revision: number }) => {
      store.compactRevision = revision;
    },
  };
  const compaction = new AutoCompaction({ store, log } as unknown as Backend, kept, () => now);
  compaction.stop();
  return Array.from({ length: minutes }, () => {
    compaction.check();
    now += MINUTE;
    store.revision += 100;
    return store.compactRevision;
  });
}

test("one-hour retention keeps between 60 and 63 minutes of history", () => {
  const done = compactions({ revisions: null, ms: 60 * MINUTE, bytes: null }, 200);
  expect(done.slice(0, 60)).toEqual(Array(60).fill(0));
  for (const [minute, compacted] of done.entries()) {
    const revision = 1 + 100 * minute;
    expect(compacted).toBeLessThanOrEqual(Math.max(0, revision - 6000));
    if (minute > 64) expect(compacted).toBeGreaterThanOrEqual(revision - 6300);
  }
});

test("with both time and revision retention, the longer one applies", () => {
  const both = compactions({ revisions: 1000, ms: 60 * MINUTE, bytes: null }, 200);
  expect(both.at(-1)).toBeLessThanOrEqual(1 + 199 * 100 - 6000);
  const many = compactions({ revisions: 15_000, ms: 60 * MINUTE, bytes: null }, 200);
  expect(many.at(-1)).toBeLessThanOrEqual(1 + 199 * 100 - 15_000);
  expect(many.at(-1)).toBeGreaterThan(0);
});

/** A real store that keeps 50,000 revisions, but only 100 kB of them. */
function limitedStore() {
  const store = new MvccStore();
  const apply = (command) => store.apply([{ index: store.appliedIndex + 1, term: 1, command }]);
  const log = { isLeader: true, propose: async (command) => apply(command) };
  const kept = { revisions: 50_000, ms: null, bytes: 100_000 };
  let now = 0;
  const compaction = new AutoCompaction({ store, log }, kept, () => now);
  compaction.stop();
  return {
    store,
    put: (key) =>
      apply({ type: "put", request: { key: Buffer.from(key), value: Buffer.alloc(10_000) } }),
    remove: (key) => apply({ type: "delete", request: { key: Buffer.from(key) } }),
    async historyAfter(ms) {
      now += ms;
      compaction.check();
      await store.scrubbed();
      return store.sizeBytes - store.liveBytes;
    },
  };
}

test("history of replaced and deleted values stays near its size limit", async () => {
  const { put, remove, historyAfter } = limitedStore();
  for (let round = 0; round < 50; round++) {
    put("replaced");
    put(`upload${round}`);
    remove(`upload${round - 1}`);
    const bytes = await historyAfter(MINUTE);
    expect(bytes).toBeLessThanOrEqual(110_000);
    if (round > 5) expect(bytes).toBeGreaterThan(85_000);
  }
});

test("the size limit spares the last minute", async () => {
  const { put, historyAfter } = limitedStore();
  for (let count = 0; count <= 50; count++) put("key");
  expect(await historyAfter(0)).toBeGreaterThan(500_000);
  expect(await historyAfter(MINUTE - 1)).toBeGreaterThan(500_000);
  expect(await historyAfter(1)).toBeLessThanOrEqual(100_000);
});

test("a large store keeps as much history as it has data", async () => {
  const { store, put, historyAfter } = limitedStore();
  for (let count = 0; count < 200; count++) put(`key${count % 50}`);
  await historyAfter(0);
  expect((await historyAfter(MINUTE)) / store.liveBytes).toBeCloseTo(1, 1);
});

test("a failed compaction is reported, and so is the success of its retry", async () => {
  const error = new Error("no quorum");
  const propose = vi.fn().mockRejectedValueOnce(error).mockResolvedValue({});
  const onTaskOutcome = vi.fn();
  const store = { revision: 100, compactRevision: 0 };
  const backend = { store, log: { isLeader: true, propose }, onTaskOutcome } as unknown as Backend;
  const compaction = new AutoCompaction(backend, { revisions: 10, ms: null, bytes: null });
  compaction.stop();
  compaction.check();
  compaction.check();

  const task = "compact the store's history";
  await expect
    .poll(() => onTaskOutcome.mock.calls)
    .toEqual([
      [task, error],
      [task, undefined],
    ]);
});
