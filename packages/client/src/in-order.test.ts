import { expect, it } from "vitest";
import type { JournalLine } from "./api/units.js";
import { batchesInOrder } from "./in-order.js";

async function* journal(...batches: number[][]): AsyncGenerator<JournalLine[]> {
  for (const times of batches) yield times.map((timestamp) => ({ timestamp }) as JournalLine);
}

it("merges batches by time, across their boundaries", async () => {
  const journals = [journal([1, 2], [], [3, 9]), journal(), journal([4, 5], [6, 10, 11])];
  const times: number[] = [];
  for await (const batch of batchesInOrder(journals)) {
    times.push(...batch.map(({ timestamp }) => timestamp));
  }
  expect(times).toEqual([1, 2, 3, 4, 5, 6, 9, 10, 11]);
});
