import type { Client, JournalLine } from "@flotilla/client";
import { failedRun } from "@flotilla/client/internal/status";
import { printable, printableOutput } from "../../output/printable.js";
import { plainLines } from "../log-lines.js";

const LINES = 15;
/** A restored version may have written this much since the failure. */
const LINES_BACK = 500;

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
