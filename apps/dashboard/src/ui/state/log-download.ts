import type { JournalLine } from "@flotilla/client";
import { fairShare } from "./fair-share.js";
import { distinctLines, type LogSource } from "./log-sources.js";

/** The lines of one file. Only the longest logs are cut, and only if all together have more. */
const LINES_MAX = 200_000;

/** The content of a downloaded log. */
export interface Download {
  readonly lines: readonly JournalLine[];
  /** The logs that lack their beginning, with the number of lines that they have kept. */
  readonly cut: ReadonlyMap<LogSource, number>;
  readonly failed: ReadonlyMap<LogSource, Error>;
}

/** Reads journals one after the other. `read` returns the last `count` lines of one. */
export async function collectLogs(
  sources: readonly LogSource[],
  read: (source: LogSource, count: number) => Promise<JournalLine[]>,
  linesMax: number = LINES_MAX,
): Promise<Download> {
  const journals = new Map<LogSource, readonly JournalLine[]>();
  const cut = new Map<LogSource, number>();
  const failed = new Map<LogSource, Error>();
  const sizes = (): number[] => [...journals.values()].map(({ length }) => length);

  for (const source of sources) {
    try {
      // One more line than it can keep shows whether it is complete.
      journals.set(source, await read(source, fairShare([...sizes(), Infinity], linesMax) + 1));
    } catch (error) {
      failed.set(source, error as Error);
    }
    const share = fairShare(sizes(), linesMax);
    for (const [each, lines] of journals) {
      if (lines.length <= share) continue;
      journals.set(each, lines.slice(-share));
      cut.set(each, share);
    }
  }
  return { lines: distinctLines([...journals.values()].flat()), cut, failed };
}
