import type { JournalLine } from "./api/units.js";

/**
 * Merges several journals in timestamp order, buffering one line from each.
 *
 * @example
 * ```ts
 * const journals = ["web@1.service", "web@2.service"].map((name) => cluster.journal(name));
 * for await (const { timestamp, message } of inOrder(journals)) console.log(timestamp, message);
 * ```
 */
export async function* inOrder(
  journals: readonly AsyncGenerator<JournalLine>[],
): AsyncGenerator<JournalLine> {
  try {
    const heads = await Promise.all(journals.map((journal) => journal.next()));
    for (;;) {
      let first: { readonly at: number; readonly line: JournalLine } | undefined;
      for (const [at, head] of heads.entries()) {
        if (head.done) continue;
        const line = head.value;
        if (first === undefined || line.timestamp < first.line.timestamp) first = { at, line };
      }
      if (first === undefined) return;
      yield first.line;
      heads[first.at] = await journals[first.at]!.next();
    }
  } finally {
    await Promise.all(journals.map((journal) => journal.return(undefined)));
  }
}

/** Like {@link inOrder} for journals that come in batches. It buffers one batch from each. */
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
