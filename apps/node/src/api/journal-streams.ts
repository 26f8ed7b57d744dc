import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { ClientError, type JournalLine } from "@flotilla/client";
import { readLineBatches, withJournalEvent } from "@flotilla/client/internal";
import type { JournalEntry, JournalOptions, Supervisor } from "@flotilla/supervisor";
import { filteredValue, isFiltered } from "./response-filter.js";
import type { Call } from "./router.js";

type Target = Pick<Call, "response" | "signal">;

/** syslog's priority. */
const WARNING = 4;

/** Sends the headers of a journal stream, unless they are sent. */
export function beginJournal(response: ServerResponse): void {
  if (response.headersSent) return;
  response.writeHead(200, { "content-type": "application/x-ndjson" });
  response.flushHeaders();
}

/** Reads a unit's journal on this machine, in batches. The journal is chosen before this returns. */
export function localBatches(
  supervisor: Supervisor,
  unit: string,
  options: JournalOptions,
): AsyncIterable<readonly JournalEntry[]> {
  return supervisor.journalBatches?.(unit, options) ?? singly(supervisor.journal(unit, options));
}

async function* singly(entries: AsyncIterable<JournalEntry>): AsyncGenerator<JournalEntry[]> {
  for await (const entry of entries) yield [entry];
}

/** Converts an entry of this machine to the API's form. It names each field, because a spread is slower. */
export function lineOf(machine: string, entry: JournalEntry): JournalLine {
  const { cursor, timestamp, unit, source, identifier, pid, priority, message, fields } = entry;
  const line = { machine, cursor, timestamp, unit, source, identifier, pid, priority, message };
  return withJournalEvent(fields ? { ...line, fields } : line);
}

/** Sends lines as JSON Lines, in one write. */
export async function sendLines(target: Target, lines: readonly JournalLine[]): Promise<void> {
  const shown = lines.flatMap((line) => filteredValue(target.response, line) ?? []);
  const texts = shown.map((line) => JSON.stringify(line));
  await sendTexts(target, texts).catch(() => undefined);
}

/** Forwards whole lines only, so that several machines' lines never mix. */
export async function passLines(body: IncomingMessage, target: Target): Promise<void> {
  for await (const texts of readLineBatches(body)) {
    if (target.signal.aborted) return;
    if (isFiltered(target.response)) await sendLines(target, parseLines(texts));
    else await sendTexts(target, texts);
  }
}

/** Skips the empty lines that keep a stream alive. */
function parseLines(texts: readonly string[]): JournalLine[] {
  return texts.filter((text) => text !== "").map((text): JournalLine => JSON.parse(text));
}

async function sendTexts({ response, signal }: Target, texts: readonly string[]): Promise<void> {
  // A large string that waits for the client would move to V8's old generation, and stay for long.
  const data = Buffer.from(`${texts.join("\n")}\n`);
  if (!response.write(data)) await once(response, "drain", { signal });
}

/**
 * Reads another machine's journal in batches. A broken connection ends it with a notice and no error,
 * so that one dead machine does not hide the others' lines.
 */
export async function* peerBatches(body: IncomingMessage): AsyncGenerator<JournalLine[]> {
  let last: JournalLine | undefined;
  try {
    for await (const texts of readLineBatches(body)) {
      const batch = parseLines(texts);
      last = batch.at(-1) ?? last;
      yield batch;
    }
  } catch (error) {
    if (!ClientError.is(error)) throw error;
    if (last !== undefined) yield [brokenAfter(last, error.message)];
  }
}

function brokenAfter(last: JournalLine, reason: string): JournalLine {
  // Clients drop a line that is not newer than its machine's last one.
  const place = { ...last, timestamp: last.timestamp + 1 };
  return gapLine(place, `This machine's later lines are missing here: ${reason}`);
}

/** Returns a notice that lines are missing at some place of a journal. */
export function gapLine(
  place: Pick<JournalLine, "machine" | "unit" | "cursor" | "pid" | "timestamp">,
  message: string,
): JournalLine {
  return {
    ...place,
    source: "supervisor",
    identifier: "supervisor",
    priority: WARNING,
    event: "gap",
    message,
  };
}
