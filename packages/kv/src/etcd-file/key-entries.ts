import { encode, writePairFields } from "@flotilla/kv-client/internal";
import type { SortedEntries } from "../bbolt/bucket-layout.js";
import type { Prefetch } from "../store/turns.js";
import type { Row, VersionTable } from "../store/versions/version-table.js";
import { encodeRevision, REVISION_BYTES, TOMBSTONE_BYTES } from "./revision-key.js";

const NOTHING = new Uint8Array(0);

/**
 * The entries of etcd's `key` bucket: each change, keyed by revision. If a restore raised the
 * revision past the last change, an empty entry for it comes last, as etcd's tools write it.
 */
export class KeyEntries implements SortedEntries {
  readonly size: number;
  readonly #table: VersionTable;
  readonly #older: Int32Array;
  readonly #logged: Int32Array;
  readonly #revision: number;
  readonly #rows: number;

  constructor(table: VersionTable, [older, logged]: readonly Int32Array[], revision: number) {
    this.#table = table;
    this.#older = older ?? new Int32Array(0);
    this.#logged = logged ?? new Int32Array(0);
    this.#revision = revision;
    this.#rows = this.#older.length + this.#logged.length;
    const newest = this.#rows === 0 ? 1 : table.mod(this.#row(this.#rows - 1));
    this.size = this.#rows + (newest < revision ? 1 : 0);
  }

  keyLength(at: number): number {
    const isTombstone = at < this.#rows && this.#table.isTombstone(this.#row(at));
    return isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES;
  }

  valueLength(at: number): number {
    if (at === this.#rows) return 0;
    const table = this.#table;
    const row = this.#row(at);
    const keyLength = table.keyLength(row);
    if (table.isTombstone(row)) return bytesField(keyLength);
    const lease = table.lease(row);
    return (
      bytesField(keyLength) +
      bytesField(table.length(row) - keyLength) +
      numberField(table.create(row)) +
      numberField(table.mod(row)) +
      numberField(table.version(row)) +
      (lease === 0n ? 0 : leaseField(lease))
    );
  }

  key(at: number): Uint8Array {
    if (at === this.#rows)
      return encodeRevision({ main: this.#revision, sub: 0, isTombstone: false });
    const table = this.#table;
    const row = this.#row(at);
    const isTombstone = table.isTombstone(row);
    return encodeRevision({ main: table.mod(row), sub: table.sub(row), isTombstone });
  }

  value(at: number): Uint8Array {
    if (at === this.#rows) return NOTHING;
    const pair = this.#table.pair(this.#row(at));
    // For a deletion, etcd stores only the key.
    const stored =
      pair.version === 0 ? { ...pair, createRevision: 0, modRevision: 0, lease: 0n } : pair;
    return encode(writePairFields, stored);
  }

  ahead(from: number, to: number): Prefetch | undefined {
    if (this.#table.disk.isEmpty) return undefined;
    const rows: Row[] = [];
    for (let at = from; at < Math.min(to, this.#rows); at++) rows.push(this.#row(at));
    return this.#table.ahead(rows);
  }

  #row(at: number): Row {
    const older = this.#older;
    return at < older.length ? older[at]! : this.#logged[at - older.length]!;
  }
}

/** Encoded size of a bytes field, including tag and length. An empty field is omitted. */
function bytesField(length: number): number {
  return length === 0 ? 0 : 1 + varintBytes(length) + length;
}

function numberField(value: number): number {
  return value === 0 ? 0 : 1 + varintBytes(value);
}

function leaseField(lease: bigint): number {
  return 1 + Math.ceil(BigInt.asUintN(64, lease).toString(2).length / 7);
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) bytes++;
  return bytes;
}
