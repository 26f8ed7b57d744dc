import { createHash } from "node:crypto";
import type { AuditEntry } from "@flotilla/client";
import * as v from "valibot";

/** Each lane has its own bound, so entries of one never displace those of another. */
export const LANES = ["changes", "logs", "refusals"] as const;

/** `changes` also holds commands and data exports. */
export type Lane = (typeof LANES)[number];

/** An entry on its way to the store. */
export interface AuditRecord {
  readonly lane: Lane;
  /** Identifies the source whose entries are removed first if it has the most. */
  readonly share: string;
  readonly entry: AuditEntry;
}

/** The caller of a request without a valid credential. */
export const ANONYMOUS = "anonymous";
/** The longest text in a field of an entry, in characters. */
export const TEXT_MAX = 256;
/** Times in keys count down from here, so that a range starts with the newest entry. */
export const TIME_MAX: number = 10 ** 14 - 1;

const Text = v.pipe(v.string(), v.maxLength(TEXT_MAX));

/** Validates an entry from a worker or from the store. */
export const EntrySchema: v.GenericSchema<unknown, AuditEntry> = v.object({
  id: v.pipe(v.string(), v.regex(/^[0-9a-f]{1,32}$/)),
  time: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(TIME_MAX)),
  caller: Text,
  address: v.exactOptional(Text),
  machine: Text,
  project: v.exactOptional(Text),
  action: Text,
  route: v.exactOptional(Text),
  target: Text,
  details: v.exactOptional(Text),
  outcome: v.picklist(["ok", "failed", "refused", "started", "interrupted"]),
  error: v.exactOptional(Text),
  count: v.exactOptional(v.number()),
});

/** Returns a short name for a source of entries, such as a caller in a project. */
export function shareOf(...source: readonly (string | undefined)[]): string {
  return createHash("sha256").update(JSON.stringify(source)).digest("hex").slice(0, 16);
}
