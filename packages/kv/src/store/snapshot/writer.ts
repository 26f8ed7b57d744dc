import type { LeaseId } from "@flotilla/kv-client";
import { rowOf } from "../index/key-index-node.js";
import type { Key } from "../key-range.js";
import type { Keyspace } from "../keyspace.js";
import type { LeaseTtl } from "../lease-table.js";
import type { Prefetch } from "../turns.js";
import type { VersionPlaces } from "../versions/version-places.js";
import { NO_ROW, type Row } from "../versions/version-table.js";
import {
  FORMAT_VERSION,
  FRAME,
  FRAME_HEAD,
  FRAME_TARGET_BYTES,
  FrameWriter,
  LEASE_BYTES,
  MAGIC,
  VERSION_HEAD,
  versionSize,
} from "./format.js";

/** Maximum index entries visited per chunk, so that deleted keys cannot make a step slow. */
const KEYS_PER_CHUNK = 2000;

/** The point-in-time state that a snapshot records. */
export interface SnapshotState {
  readonly revision: number;
  readonly compactRevision: number;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** The leases at that time. They can be iterated only once. */
  readonly leases: Iterable<LeaseTtl> & {
    readonly size: number;
    readonly hasCheckpoints: boolean;
  };
  /** Encoded users and roles. Empty if there never were any. */
  readonly auth: readonly Uint8Array[];
  /** Encoded active alarms. */
  readonly alarms: readonly Uint8Array[];
  /** Encoded prefix limits. */
  readonly limits: readonly Uint8Array[];
}

/**
 * A snapshot's bytes, in chunks. Writes may continue between chunks. An empty chunk marks a step
 * without output.
 */
export type SnapshotChunks = Generator<Uint8Array | Prefetch, void, undefined>;

/** Drops the prefetch steps. Disk reads then block instead. */
export function* withoutPrefetch(chunks: SnapshotChunks): Generator<Uint8Array, void, undefined> {
  for (const chunk of chunks) if (typeof chunk !== "function") yield chunk;
}

/** Makes the bytes of a snapshot. */
export type SnapshotWriter = (keyspace: Keyspace, state: SnapshotState) => SnapshotChunks;

/**
 * Yields the state at `state` in chunks. Writes may continue between chunks, because versions are
 * immutable and newer ones are skipped. The caller must keep the revision pinned, so that no
 * version is freed. `places` records each version's position.
 */
export function* writeSnapshot(
  keyspace: Keyspace,
  state: SnapshotState,
  places: VersionPlaces | null = null,
): SnapshotChunks {
  const writer = new FrameWriter();
  yield writer.frame(FRAME.header, headerPayload(state));
  for (const payload of leasePayloads(state)) yield writer.frame(FRAME.leases, payload);
  for (const payload of recordPayloads(state.auth)) yield writer.frame(FRAME.auth, payload);
  for (const payload of recordPayloads(state.alarms)) yield writer.frame(FRAME.alarms, payload);
  for (const payload of recordPayloads(state.limits)) yield writer.frame(FRAME.limits, payload);
  let versions = 0;
  for (const part of versionFrames(keyspace, state)) {
    if (typeof part === "function") {
      yield part;
      continue;
    }
    const { rows, frame } = part;
    versions += rows.length;
    places?.add(writer.bytes + FRAME_HEAD, rows);
    yield writer.head(FRAME.versions, frame);
  }
  yield writer.frame(FRAME.end, endPayload(state.leases.size, versions, writer.count));
}

/** Versions in snapshot format, preceded by room for the frame header. */
export interface VersionFrame {
  readonly rows: readonly Row[];
  readonly frame: Uint8Array;
}

/** Yields all versions retained at `state`, about 64 KiB at a time. */
export function* versionFrames(
  keyspace: Keyspace,
  state: Pick<SnapshotState, "revision" | "compactRevision">,
): Generator<VersionFrame | Prefetch, void, undefined> {
  let from: string | undefined = "";
  while (from !== undefined) {
    const chunk = collectChunk(keyspace, state, from);
    for (const { rows, bytes } of splitChunk(keyspace, chunk)) {
      const ahead = keyspace.table.ahead(rows);
      if (ahead !== undefined) yield ahead;
      yield { rows, frame: versionsFrame(keyspace, rows, bytes) };
    }
    from = chunk.next;
  }
}

/** A chunk holds whole keys, and one key's history can have any size. It continues in the next frame. */
function* splitChunk({ table }: Keyspace, chunk: Chunk): Generator<Omit<Chunk, "next">> {
  const { rows } = chunk;
  let [first, left] = [0, chunk.bytes];
  while (left > 2 * FRAME_TARGET_BYTES) {
    let [end, bytes] = [first, 0];
    while (bytes < FRAME_TARGET_BYTES) bytes += versionSize(table.length(rows[end++]!));
    if (end === rows.length) break;
    yield { rows: rows.slice(first, end), bytes };
    [first, left] = [end, left - bytes];
  }
  yield { rows: first === 0 ? rows : rows.slice(first), bytes: left };
}

/** Returns a key's versions retained at `state`, oldest first. */
function keptVersions(
  keyspace: Keyspace,
  newest: Row,
  state: Pick<SnapshotState, "revision" | "compactRevision">,
): Row[] {
  const { table } = keyspace;
  const rows: Row[] = [];
  let row = newest;
  while (row !== NO_ROW && table.mod(row) > state.revision) row = table.previous(row);
  while (row !== NO_ROW && table.mod(row) >= state.compactRevision) {
    rows.push(row);
    row = table.previous(row);
  }
  // Add the version visible at the compacted revision, unless that revision replaced it.
  const oldest = rows.at(-1);
  const isHidden = oldest !== undefined && table.mod(oldest) === state.compactRevision;
  if (row !== NO_ROW && !isHidden && !table.isTombstone(row)) rows.push(row);
  return rows.reverse();
}

interface Chunk {
  readonly rows: Row[];
  readonly bytes: number;
  /** Where the next chunk starts; undefined at the end. */
  readonly next: string | undefined;
}

function collectChunk(
  keyspace: Keyspace,
  state: Pick<SnapshotState, "revision" | "compactRevision">,
  from: Key,
): Chunk {
  const rows: Row[] = [];
  let bytes = 0;
  let keys = 0;
  let next: string | undefined;
  keyspace.index.pass(from, (entry, key) => {
    if (bytes >= FRAME_TARGET_BYTES || keys++ >= KEYS_PER_CHUNK) {
      next = key;
      return false;
    }
    for (const row of keptVersions(keyspace, rowOf(entry), state)) {
      rows.push(row);
      bytes += versionSize(keyspace.table.length(row));
    }
    return true;
  });
  return { rows, bytes, next };
}

function headerPayload(state: SnapshotState): Uint8Array {
  const payload = Buffer.alloc(MAGIC.length + 4 + 32);
  payload.set(MAGIC);
  let at = payload.writeUInt32LE(versionOf(state), MAGIC.length);
  at = payload.writeDoubleLE(state.revision, at);
  at = payload.writeDoubleLE(state.compactRevision, at);
  at = payload.writeDoubleLE(state.appliedIndex, at);
  payload.writeDoubleLE(state.appliedTerm, at);
  return payload;
}

function versionOf({ auth, leases, alarms, limits }: SnapshotState): number {
  if (limits.length > 0) return FORMAT_VERSION.withLimits;
  if (alarms.length > 0) return FORMAT_VERSION.withAlarms;
  if (leases.hasCheckpoints) return FORMAT_VERSION.withCheckpoints;
  return auth.length > 0 ? FORMAT_VERSION.withAuth : FORMAT_VERSION.plain;
}

/** Yields each lease's record, followed by its checkpoint record if it has one. */
function* leaseRecords(leases: Iterable<LeaseTtl>): Generator<readonly [LeaseId, number]> {
  for (const { id, ttl, remaining } of leases) {
    yield [id, ttl];
    if (remaining > 0) yield [id, -remaining];
  }
}

function* leasePayloads({ leases }: SnapshotState): Generator<Uint8Array, void, undefined> {
  let payload = Buffer.alloc(FRAME_TARGET_BYTES);
  let at = 0;
  for (const [id, seconds] of leaseRecords(leases)) {
    at = payload.writeBigInt64LE(id, at);
    at = payload.writeDoubleLE(seconds, at);
    if (at + LEASE_BYTES <= FRAME_TARGET_BYTES) continue;
    yield payload;
    payload = Buffer.alloc(FRAME_TARGET_BYTES);
    at = 0;
  }
  if (at > 0) yield payload.subarray(0, at);
}

/** Yields payloads of length-prefixed records, each of about the target frame size. */
function* recordPayloads(records: readonly Uint8Array[]): Generator<Uint8Array, void, undefined> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  for (const record of records) {
    const length = Buffer.alloc(4);
    length.writeUInt32LE(record.length);
    parts.push(length, record);
    bytes += 4 + record.length;
    if (bytes < FRAME_TARGET_BYTES) continue;
    yield Buffer.concat(parts);
    parts = [];
    bytes = 0;
  }
  if (parts.length > 0) yield Buffer.concat(parts);
}

/**
 * Uses DataView, because Buffer's `writeDoubleLE` and `writeBigInt64LE` are several times slower.
 */
function versionsFrame({ table }: Keyspace, rows: readonly Row[], bytes: number): Uint8Array {
  const frame = new Uint8Array(FRAME_HEAD + bytes);
  const view = new DataView(frame.buffer);
  let at = FRAME_HEAD;
  for (const row of rows) {
    const content = table.keyAndValue(row);
    const keyLength = table.keyLength(row);
    view.setFloat64(at, table.mod(row), true);
    view.setFloat64(at + 8, table.create(row), true);
    view.setFloat64(at + 16, table.version(row), true);
    view.setBigInt64(at + 24, table.lease(row), true);
    view.setUint32(at + 32, table.sub(row), true);
    view.setUint32(at + 36, keyLength, true);
    view.setUint32(at + 40, content.length - keyLength, true);
    frame.set(content, at + VERSION_HEAD);
    at += versionSize(content.length);
  }
  return frame;
}

function endPayload(leases: number, versions: number, frames: number): Uint8Array {
  const payload = Buffer.alloc(24);
  payload.writeDoubleLE(leases, 0);
  payload.writeDoubleLE(versions, 8);
  payload.writeDoubleLE(frames, 16);
  return payload;
}
