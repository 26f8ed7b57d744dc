import { RaftError, type Snapshot } from "../../index.js";
import type { DiskFile } from "../disk/disk.js";
import { confStateFields, confStateFromFields } from "../group/members.js";
import { asArray, asBytes, asNumber, asString, fromCbor, toCbor } from "../transport/cbor.js";
import type { SnapshotPoint } from "../wal/types.js";
import { PiecePlaces } from "./piece-places.js";
import { PieceParser, PieceWriter, readPieces, SNAPSHOT_PIECE, snapshotDamaged } from "./pieces.js";

const FORMAT = "flotilla-raft-snapshot";
const FORMAT_VERSION = 2;

/** The header of a snapshot file. */
export interface SnapshotHead {
  readonly clusterId: string;
  readonly snapshot: Snapshot;
}

/** Writes a whole file and syncs it. `file` is new and empty. */
export async function writeSnapshot(
  file: DiskFile,
  head: SnapshotHead,
  state: AsyncIterable<Uint8Array>,
): Promise<{ readonly length: number; readonly places: PiecePlaces }> {
  const { metadata, data } = head.snapshot;
  const writer = new PieceWriter(file);
  const first = toCbor([
    FORMAT,
    FORMAT_VERSION,
    head.clusterId,
    metadata.index,
    metadata.term,
    confStateFields(metadata.confState),
    data,
  ]);
  const places = new PiecePlaces(first.length);
  try {
    await writer.add(first);
    for await (const chunk of state) {
      for (let at = 0; at < chunk.length; at += SNAPSHOT_PIECE) {
        const piece = chunk.subarray(at, at + SNAPSHOT_PIECE);
        await writer.add(piece);
        places.add(piece.length);
      }
    }
    const length = await writer.end();
    await file.sync();
    return { length, places };
  } finally {
    await writer.settle();
  }
}

/** Reads the head. @throws RaftError `corrupt` */
export async function readSnapshotHead(file: DiskFile, path: string): Promise<SnapshotHead> {
  for await (const piece of readPieces(file, path)) return parseSnapshotHead(piece, path);
  throw snapshotDamaged(path, 0, "the snapshot has no header");
}

/**
 * Consumes a snapshot's state piece by piece, and may stop early. `places` locates the pieces
 * delivered so far.
 */
export type TakeState = (
  state: AsyncIterable<Uint8Array>,
  places: PiecePlaces,
  /** Enables buffer reuse: each piece is then valid only until the next is requested. */
  pass: () => void,
) => Promise<void>;

/**
 * Verifies a whole file while streaming its state to `take`. The work of `take` is valid only if
 * this resolves.
 * @throws RaftError `corrupt` or `wrong-cluster`; any error that `take` throws on undamaged data
 */
export async function readSnapshot(
  file: DiskFile,
  path: string,
  expected: SnapshotPoint & { readonly clusterId: string },
  take: TakeState,
): Promise<Snapshot> {
  let isPassing = false;
  const pieces = readPieces(file, path, new PieceParser(path), () => isPassing);
  let places: PiecePlaces;
  let damage: unknown = null;
  async function* state(): AsyncGenerator<Uint8Array, void, undefined> {
    for (;;) {
      const next = await pieces.next().catch((error: unknown) => {
        damage = error;
        throw error;
      });
      if (next.done) return;
      places.add(next.value.length);
      yield next.value;
    }
  }
  try {
    const first = await pieces.next();
    if (first.done) throw snapshotDamaged(path, 0, "the snapshot has no header");
    const head = parseSnapshotHead(first.value, path);
    checkSnapshotHead(head, path, expected);
    places = new PiecePlaces(first.value.length);
    await take(state(), places, () => {
      isPassing = true;
    });
    for await (const _piece of state()) {
      // Also verify the pieces that `take` did not read.
    }
    return head.snapshot;
  } catch (error) {
    throw damage ?? error;
  } finally {
    await pieces.return();
  }
}

/** The state's pieces, each checked. @throws RaftError `corrupt` naming file and offset */
export async function* readSnapshotState(
  file: DiskFile,
  path: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  let isHead = true;
  for await (const piece of readPieces(file, path)) {
    if (!isHead) yield piece;
    isHead = false;
  }
}

/**
 * Parses the header piece of the file at `path`.
 * @throws RaftError `corrupt`
 */
export function parseSnapshotHead(piece: Uint8Array, path: string): SnapshotHead {
  try {
    return parseHead(piece);
  } catch {
    throw snapshotDamaged(path, 0, "unsupported snapshot version");
  }
}

/** @throws RaftError `wrong-cluster`, or `corrupt` if the header does not match the file name */
export function checkSnapshotHead(
  { clusterId, snapshot }: SnapshotHead,
  path: string,
  expected: SnapshotPoint & { readonly clusterId: string },
): void {
  if (clusterId !== expected.clusterId) {
    const message = `${path} belongs to cluster "${clusterId}", not "${expected.clusterId}"`;
    throw new RaftError("wrong-cluster", message);
  }
  const { index, term } = snapshot.metadata;
  if (index !== expected.index || term !== expected.term) {
    throw snapshotDamaged(
      path,
      0,
      `the file contains the snapshot at index ${index} of term ${term}`,
    );
  }
}

function parseHead(bytes: Uint8Array): SnapshotHead {
  const [format, version, clusterId, index, term, confState, data] = asArray(
    fromCbor(bytes),
    7,
    "snapshot head",
  );
  if (format !== FORMAT || version !== FORMAT_VERSION) throw new TypeError("unknown format");
  return {
    clusterId: asString(clusterId, "cluster id"),
    snapshot: {
      metadata: {
        index: asNumber(index, "index"),
        term: asNumber(term, "term"),
        confState: confStateFromFields(confState),
      },
      data: Uint8Array.from(asBytes(data, "data")),
    },
  };
}
