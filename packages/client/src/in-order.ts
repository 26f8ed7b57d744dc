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
