import { type Entry, EntryType } from "../types.js";

/** Shared empty buffer, so that empty entries need no allocation. */
export const NO_DATA: Uint8Array = new Uint8Array(0);

/**
 * The empty data of an entry that replaced a rejected configuration change. It is a distinct object
 * because etcd encodes the type field of such an entry, unlike other normal entries, and the size
 * limits count those bytes.
 */
export const REFUSED_DATA: Uint8Array = new Uint8Array(0);

/** Shared empty entry list. */
export const NO_ENTRIES: readonly Entry[] = Object.freeze([]);

function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  let size = 2;
  let rest = Math.floor(value / 0x4000);
  while (rest > 0) {
    size++;
    rest = Math.floor(rest / 0x80);
  }
  return size;
}

/**
 * Returns an entry's size for the message and apply limits. This is the length of its protobuf
 * encoding (`raftpb.Entry`), so that batches split where etcd's do.
 */
export function entrySize(entry: Entry): number {
  const length = entry.data.length;
  const type = entry.type === EntryType.Normal && entry.data !== REFUSED_DATA ? 0 : 2;
  const data = length === 0 ? 0 : 1 + varintSize(length) + length;
  return type + 1 + varintSize(entry.term) + 1 + varintSize(entry.index) + data;
}

/** The sum of {@link entrySize}. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entrySize(entries[i]!);
  return size;
}

/** Returns the total data length, which the limits on uncommitted and in-flight bytes count. */
export function payloadSize(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entries[i]!.data.length;
  return size;
}
