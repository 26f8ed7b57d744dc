import type { OpenStoredState } from "@flotilla/raft/node";
import { Keyspace } from "../keyspace.js";
import type { Turns } from "../turns.js";
import { VersionLoader } from "../versions/version-loader.js";
import {
  corrupt,
  FORMAT_VERSION,
  FRAME,
  type Frame,
  LEASE_BYTES,
  MAGIC,
  readFrames,
} from "./format.js";

/** A state read from a snapshot. */
export interface RestoredState {
  readonly keyspace: Keyspace;
  readonly auth: readonly Uint8Array[];
  readonly alarms: readonly Uint8Array[];
  readonly limits: readonly Uint8Array[];
  readonly appliedIndex: number;
  readonly appliedTerm: number;
}

interface Header {
  readonly revision: number;
  readonly compactRevision: number;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
}

/** Lets a restore leave values on disk if they do not fit in memory. */
export interface DiskRoom {
  /** Memory budget for keys and values. Beyond it, values stay in the file. */
  readonly memoryBytes: number;
  /** Opens the file that the snapshot is read from. */
  readonly open: OpenStoredState;
}

/** Reads a snapshot into a new keyspace, yielding to the event loop. Throws KvError `corrupt`. */
export async function readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  turns: Turns,
  disk: DiskRoom | null,
): Promise<RestoredState> {
  const keyspace = new Keyspace();
  try {
    return await readInto(keyspace, chunks, turns, disk);
  } catch (error) {
    keyspace.table.disk.close();
    throw error;
  }
}

async function readInto(
  keyspace: Keyspace,
  chunks: AsyncIterable<Uint8Array>,
  turns: Turns,
  disk: DiskRoom | null,
): Promise<RestoredState> {
  const { table } = keyspace;
  const versions = new VersionLoader(keyspace);
  let file: number | null = null;
  const auth: Uint8Array[] = [];
  const alarms: Uint8Array[] = [];
  const limits: Uint8Array[] = [];
  let header: Header | undefined;
  let isComplete = false;
  const pace = turns.pace();
  for await (const frame of readFrames(chunks)) {
    await pace();
    if (isComplete) throw corrupt("unexpected data after the end marker");
    if (header === undefined) header = readHeader(frame);
    else if (frame.type === FRAME.leases) readLeases(keyspace, frame.payload);
    else if (frame.type === FRAME.versions) {
      if (disk !== null && file === null && table.memoryBytes > disk.memoryBytes) {
        file = table.disk.open(await disk.open());
      }
      versions.add(frame, file ?? -1);
    } else if (frame.type === FRAME.auth) readRecords(auth, frame.payload);
    else if (frame.type === FRAME.alarms) readRecords(alarms, frame.payload);
    else if (frame.type === FRAME.limits) readRecords(limits, frame.payload);
    else if (frame.type === FRAME.end) isComplete = readEnd(keyspace, frame);
    else throw corrupt(`a frame has the unknown type ${frame.type}`);
  }
  if (header === undefined || !isComplete) throw corrupt("the end marker is missing");
  versions.finish();
  if (!(await turns.run(keyspace.finishLoad(header.revision, header.compactRevision)))) {
    throw corrupt("its history has gaps");
  }
  const { appliedIndex, appliedTerm } = header;
  return { keyspace, auth, alarms, limits, appliedIndex, appliedTerm };
}

function readHeader({ type, payload }: Frame): Header {
  const isOurs = type === FRAME.header && payload.subarray(0, MAGIC.length).equals(MAGIC);
  if (!isOurs) throw corrupt("unrecognized snapshot format");
  const version = payload.readUInt32LE(MAGIC.length);
  if (version < FORMAT_VERSION.plain || version > FORMAT_VERSION.withLimits)
    throw corrupt(`unsupported format version ${version}`);
  const at = MAGIC.length + 4;
  return {
    revision: payload.readDoubleLE(at),
    compactRevision: payload.readDoubleLE(at + 8),
    appliedIndex: payload.readDoubleLE(at + 16),
    appliedTerm: payload.readDoubleLE(at + 24),
  };
}

function readLeases(keyspace: Keyspace, payload: Buffer): void {
  for (let at = 0; at < payload.length; at += LEASE_BYTES) {
    const id = payload.readBigInt64LE(at);
    const seconds = payload.readDoubleLE(at + 8);
    if (seconds < 0) keyspace.leases.checkpoint(id, -seconds);
    else keyspace.leases.grant(id, seconds);
  }
}

function readRecords(records: Uint8Array[], payload: Buffer): void {
  for (let at = 0; at < payload.length;) {
    const end = at + 4 + (payload.length - at < 4 ? 0 : payload.readUInt32LE(at));
    if (end > payload.length) throw corrupt("truncated record");
    records.push(payload.subarray(at + 4, end));
    at = end;
  }
}

function readEnd({ leases, table }: Keyspace, { payload, before }: Frame): boolean {
  if (payload.readDoubleLE(16) !== before) throw corrupt("frames are missing");
  const isWhole = payload.readDoubleLE(0) === leases.size && payload.readDoubleLE(8) === table.size;
  if (!isWhole) throw corrupt("the number of leases or versions does not match");
  return true;
}
