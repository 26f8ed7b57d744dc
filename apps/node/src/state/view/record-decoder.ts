import { decodeAs, decodeRecord, type KindTable, type Records } from "../records.js";

/**
 * Decodes records, and returns the previous record of a kind again if the bytes are the same. The
 * instances of a template arrive in a row, so they are decoded once and share their unit file.
 */
export class RecordDecoder {
  readonly #last = new Map<keyof Records, { bytes: Uint8Array; record: unknown }>();
  readonly #kinds: KindTable;

  constructor(kinds: KindTable) {
    this.#kinds = kinds;
  }

  /** Returns undefined if the value is damaged or has a newer format. */
  decode<K extends keyof Records>(kind: K, value: Uint8Array): Records[K] | undefined {
    if (kind !== "unit" && kind !== "desired") {
      return decodeAs(this.#kinds[kind], value) as Records[K] | undefined;
    }
    let last = this.#last.get(kind);
    if (last === undefined || Buffer.compare(last.bytes, value) !== 0) {
      // Copied, because `value` may be a small part of a whole listing.
      last = { bytes: Uint8Array.from(value), record: decodeRecord(kind, value) };
      this.#last.set(kind, last);
    }
    return last.record as Records[K] | undefined;
  }
}
