import type { LimitChange } from "@flotilla/kv-client";
import type { Reader, Writer } from "@flotilla/kv-client/internal";

const FIELDS = ["bytes", "keys", "requestsPerSecond", "watches"] as const;

/** Encodes a prefix's limits for the log and for snapshots. */
export function writeLimitChange(writer: Writer, { prefix, limits }: LimitChange): void {
  for (const [at, name] of FIELDS.entries()) writer.int(at + 2, limits[name] ?? 0);
  writer.bytes(1, prefix);
}

export function readLimitChange(reader: Reader): LimitChange {
  let prefix = new Uint8Array(0);
  const limits: { [_ in (typeof FIELDS)[number]]?: number } = {};
  while (reader.next()) {
    const name = FIELDS[reader.field - 2];
    if (reader.field === 1) prefix = Uint8Array.from(reader.bytes());
    else if (name !== undefined) limits[name] = reader.int();
    else reader.skip();
  }
  return { prefix, limits };
}
