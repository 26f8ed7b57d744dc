import type { JournalLine } from "./api/units.js";

/** Merges several journals in timestamp order. They come in batches, and it buffers one from each. */
export async function* batchesInOrder(
  journals: readonly AsyncGenerator<readonly JournalLine[]>[],
): AsyncGenerator<readonly JournalLine[]> {
  let sources = journals.map((journal) => ({
    journal,
    lines: [] as readonly JournalLine[],
    at: 0,
  }));
  type Source = (typeof sources)[number];
  const isUsedUp = ({ lines, at }: Source): boolean => at === lines.length;
  const timeOf = ({ lines, at }: Source): number => lines[at]!.timestamp;
  async function refill(source: Source): Promise<void> {
    while (isUsedUp(source)) {
      const next = await source.journal.next();
      if (next.done) return;
      Object.assign(source, { lines: next.value, at: 0 });
    }
  }
  try {
    for (;;) {
      await Promise.all(sources.filter(isUsedUp).map(refill));
      sources = sources.filter((source) => !isUsedUp(source));
      if (sources.length === 0) return;
      const merged: JournalLine[] = [];
      let first: Source;
      // The next batch of a source that is used up may precede the other sources' lines.
      do {
        first = sources.reduce((a, b) => (timeOf(b) < timeOf(a) ? b : a));
        merged.push(first.lines[first.at++]!);
      } while (!isUsedUp(first));
      yield merged;
    }
  } finally {
    await Promise.all(journals.map((journal) => journal.return(undefined)));
  }
}
