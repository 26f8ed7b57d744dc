import { expect, test } from "vitest";
import type { Backend } from "../../server/backend.js";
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
  const done = compactions({ revisions: null, ms: 60 * MINUTE }, 200);
  expect(done.slice(0, 60)).toEqual(Array(60).fill(0));
  for (const [minute, compacted] of done.entries()) {
    const revision = 1 + 100 * minute;
    expect(compacted).toBeLessThanOrEqual(Math.max(0, revision - 6000));
    if (minute > 64) expect(compacted).toBeGreaterThanOrEqual(revision - 6300);
  }
});

test("with both time and revision retention, the longer one applies", () => {
  const both = compactions({ revisions: 1000, ms: 60 * MINUTE }, 200);
  expect(both.at(-1)).toBeLessThanOrEqual(1 + 199 * 100 - 6000);
  const many = compactions({ revisions: 15_000, ms: 60 * MINUTE }, 200);
  expect(many.at(-1)).toBeLessThanOrEqual(1 + 199 * 100 - 15_000);
  expect(many.at(-1)).toBeGreaterThan(0);
});
