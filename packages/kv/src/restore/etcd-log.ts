import type { Buffer } from "node:buffer";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { Reader } from "@flotilla/kv-client/internal";
import { damaged } from "../bbolt/format.js";

/** Record and entry types, from etcd's `wal/wal.go` and `raft.proto`. */
const RECORD_METADATA = 1;
const RECORD_ENTRY = 2;
const ENTRY_NORMAL = 0;
const ENTRY_MEMBERS = 1;
const LENGTH_BYTES = 8;
/** etcd's WAL file names have two numbers. This store's have one. */
const FILE = /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/;

/** A summary of etcd's write-ahead log. */
export interface EtcdLog {
  /** Number of entries that change data. It is 0 right after `etcdctl snapshot restore`. */
  readonly changes: number;
  /** The member that owns the log. */
  readonly memberId: bigint;
  /** The JSON of each added member. In a freshly restored log, these are the initial members. */
  readonly added: readonly string[];
}

/** Reads etcd's write-ahead log from a directory. Returns null if there is none. */
export async function readEtcdLog(folder: string): Promise<EtcdLog | null> {
  const names = await etcdLogFiles(folder);
  if (names.length === 0) return null;
  let changes = 0;
  let memberId = 0n;
  const added: string[] = [];
  for (const name of names) {
    const path = join(folder, name);
    for (const record of records(path, await readFile(path))) {
      const { kind, data } = fieldsOf(record, 1, 3);
      if (kind === RECORD_METADATA) memberId = memberIdOf(data);
      if (kind !== RECORD_ENTRY) continue;
      const entry = fieldsOf(data, 1, 4);
      if (entry.data.length === 0) continue;
      if (entry.kind === ENTRY_NORMAL) changes++;
      else if (entry.kind === ENTRY_MEMBERS) added.push(memberOf(entry.data));
    }
  }
  return { changes, memberId, added };
}

async function etcdLogFiles(folder: string): Promise<readonly string[]> {
  try {
    return (await readdir(folder)).filter((name) => FILE.test(name)).sort();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

/** Yields length-prefixed records. The length's top byte encodes padding. Zeros end the file. */
function* records(path: string, file: Buffer): Generator<Buffer, void, undefined> {
  for (let at = 0; at + LENGTH_BYTES <= file.length;) {
    const high = file.readUInt32LE(at + 4);
    const length = file.readUInt32LE(at) + (high & 0xff_ffff) * 0x1_0000_0000;
    if (length === 0) return;
    const padding = high >= 0x8000_0000 ? (high >>> 24) & 7 : 0;
    const end = at + LENGTH_BYTES + length;
    if (end > file.length) throw damaged(path, at, "truncated record in etcd's log");
    yield file.subarray(at + LENGTH_BYTES, end);
    at = end + padding;
  }
}

function memberIdOf(metadata: Uint8Array): bigint {
  const reader = new Reader(metadata);
  while (reader.next()) {
    if (reader.field === 1) return reader.uint64();
    reader.skip();
  }
  return 0n;
}

/** Returns the JSON of the member that a configuration change adds. */
function memberOf(change: Uint8Array): string {
  return new TextDecoder().decode(fieldsOf(change, 2, 4).data);
}

/** Reads a message's numeric type and its data bytes from the given field numbers. */
function fieldsOf(
  message: Uint8Array,
  kindField: number,
  dataField: number,
): { readonly kind: number; readonly data: Uint8Array } {
  const reader = new Reader(message);
  let kind = 0;
  let data: Uint8Array = new Uint8Array(0);
  while (reader.next()) {
    if (reader.field === kindField) kind = reader.int();
    else if (reader.field === dataField) data = reader.bytes();
    else reader.skip();
  }
  return { kind, data };
}
