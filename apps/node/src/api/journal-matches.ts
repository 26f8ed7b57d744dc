import type { JournalLine } from "@flotilla/client";
import { PlainLog } from "@flotilla/client/internal/status";
import { withoutColours } from "@flotilla/internal";
import { NodeError } from "../errors.js";
import { numberOption } from "./query.js";

const TEXT_CHARACTERS_MAX = 1_000;
const MATCHES_DEFAULT = 500;
const MATCHES_MAX = 1_000;

/** A search of a journal. */
export interface Search {
  readonly text: string;
  /** The number of matching lines to return, counted from the newest. */
  readonly matches: number;
}

/** Reads a search from a query. Throws NodeError `bad-request` if it is invalid. */
export function searchOf(query: URLSearchParams): Search {
  const text = query.get("text") ?? "";
  if (text === "" || text.length > TEXT_CHARACTERS_MAX) {
    throw new NodeError("bad-request", `text must have 1 to ${TEXT_CHARACTERS_MAX} characters`, {
      hint: "give a word or a part of the line that you look for",
    });
  }
  const matches = numberOption(query, "matches") ?? MATCHES_DEFAULT;
  if (matches < 1 || matches > MATCHES_MAX) {
    throw new NodeError("bad-request", `matches=${matches} must be from 1 to ${MATCHES_MAX}`, {
      hint: "for more lines, read the whole journal with flotilla logs",
    });
  }
  return { text, matches };
}

/**
 * Yields the last lines that contain a text, as one batch unless there is none. It ignores case and
 * colour codes, and holds no more than the matches and one batch.
 */
export async function* lastMatches<Line extends Omit<JournalLine, "machine">>(
  batches: AsyncIterable<readonly Line[]>,
  { text, matches }: Search,
): AsyncGenerator<readonly Line[]> {
  let kept: readonly Line[] = [];
  for await (const batch of batches) {
    const found = batch.filter((line) => hasText(line, text));
    if (found.length > 0) kept = kept.concat(found).slice(-matches);
  }
  if (kept.length > 0) yield kept;
}

/** Tells whether a search for a text finds a line. */
export function hasText(line: Omit<JournalLine, "machine">, text: string): boolean {
  const wanted = text.toLowerCase();
  const isIn = (message = ""): boolean => withoutColours(message).toLowerCase().includes(wanted);
  return isIn(line.message) || isIn(plainWordsOf(line));
}

/** Users search for what they have seen, and Compose's logs show the supervisor's lines in other words. */
function plainWordsOf(line: Omit<JournalLine, "machine">): string | undefined {
  if (line.source !== "supervisor") return undefined;
  return new PlainLog().next({ ...line, machine: "" })?.message;
}
