import type { Client, JournalLine } from "@flotilla/client";
import { printable, printableOutput } from "../../../output/printable.js";

const LINES = 15;
/** A restored version may have written this much since the failure. */
const LINES_BACK = 500;
const END = /^(Main process exited|Failed|Stopping|Stopped|Unhealthy)/;

/** Returns the last lines of a unit's journal. If it was `replaced`, they end where its run ended. */
export async function lastLines(
  api: Client,
  unit: string,
  { replaced }: { readonly replaced: boolean },
): Promise<string[]> {
  const lines: JournalLine[] = [];
  try {
    for await (const line of api.journal(unit, { lines: LINES_BACK })) lines.push(line);
  } catch {
    // It has no machine, or that does not answer. The failure itself is still reported.
    return [];
  }
  const isOwn = ({ source }: JournalLine): boolean => source === "supervisor";
  const end = replaced ? lines.findLastIndex((line) => isOwn(line) && END.test(line.message)) : -1;
  return lines
    .slice(0, end === -1 ? undefined : end + 1)
    .filter((line) => !isOwn(line) || !/^(Start|Stopp|Scheduled restart)/.test(line.message))
    .slice(-LINES)
    .map(({ message }) => printable(printableOutput(message).trimEnd().replaceAll("\t", " ")));
}
