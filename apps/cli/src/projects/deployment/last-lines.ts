import type { Client, JournalLine } from "@flotilla/client";
import { printable, printableOutput } from "../../output/printable.js";
import { plainLines } from "../log-lines.js";

const LINES = 15;
/** A restored version may have written this much since the failure. */
const LINES_BACK = 500;

type Events = readonly JournalLine["event"][];
const START: Events = ["starting"];
const RESTART: Events = ["restarting"];
const STOP: Events = ["stopping", "stopped"];
const FAILURE: Events = ["start-failed", "failed", "unhealthy"];
const END: Events = ["completed", "terminated", "crashed", ...STOP, ...FAILURE];

/** Returns the last lines of a unit's journal. If it was `replaced`, they end where its run ended. */
export async function lastLines(
  api: Client,
  unit: string,
  { replaced, machine }: { readonly replaced: boolean; readonly machine?: string | undefined },
): Promise<string[]> {
  const lines: JournalLine[] = [];
  const query = { lines: LINES_BACK, ...(machine && { machine }) };
  try {
    for await (const line of api.journal(unit, query)) lines.push(line);
  } catch {
    // The unit has no machine, or its machine does not respond. The failure is still reported.
    return [];
  }
  return plainLines(failedRun(lines, { replaced }))
    .slice(-LINES)
    .map(({ message }) => printable(printableOutput(message).trimEnd().replaceAll("\t", " ")));
}

/** Selects the run that failed. Earlier runs may be of another version, and would mislead. */
export function failedRun<Line extends Pick<JournalLine, "event">>(
  lines: readonly Line[],
  { replaced }: { readonly replaced: boolean },
): readonly Line[] {
  const last = (events: Events, before = lines.length): number =>
    lines.findLastIndex(({ event }, at) => at < before && events.includes(event));
  const end = replaced ? last(END) + 1 || lines.length : lines.length;
  const start = last(START, end);
  if (start === -1) return lines.slice(0, end);
  // A restart may have begun since the failure. Then the run before it has the cause.
  const isRestart = last(RESTART, start) > last(START, start);
  const hasFailed = last(FAILURE, end) > start;
  return lines.slice(isRestart && !hasFailed ? Math.max(0, last(START, start)) : start, end);
}
