import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { type FileHandle, open, rm } from "node:fs/promises";
import { fromBinary } from "@bufbuild/protobuf";
import { KvError } from "../api/errors.js";
import { renameSynced } from "../files/rename-synced.js";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import type { Caller } from "./caller.js";

const PATH = "/etcdserverpb.Maintenance/Snapshot";
/** Length of the SHA-256 digest at the end of the file. */
const DIGEST_BYTES = 32;

/** Describes a saved snapshot. */
export interface SavedSnapshot {
  readonly file: string;
  /** File size, including the checksum. */
  readonly bytes: number;
  /** etcd's storage version if the server reports it (3.6 and later), otherwise empty. */
  readonly version: string;
}

/** Streams a snapshot to `file.part`, and renames it once it is verified and synced. */
export async function saveSnapshot(
  caller: Caller,
  endpoint: string,
  file: string,
  signal: AbortSignal | undefined,
): Promise<SavedSnapshot> {
  const part = `${file}.part`;
  const handle = await open(part, "w", 0o600);
  try {
    const saved = await receive(caller.streamAt(endpoint, PATH, Buffer.alloc(0), signal), handle);
    await handle.sync();
    await handle.close();
    await renameSynced(part, file);
    return { file, ...saved };
  } catch (error) {
    await handle.close().catch(() => {});
    await rm(part, { force: true });
    throw error;
  }
}

async function receive(
  messages: AsyncIterable<Buffer>,
  handle: FileHandle,
): Promise<{ readonly bytes: number; readonly version: string }> {
  const hash = createHash("sha256");
  let bytes = 0;
  let version = "";
  // The last bytes may be the digest, so they are not hashed until more data arrives.
  let tail = Buffer.alloc(0);
  for await (const message of messages) {
    const { blob, version: reported } = fromBinary(pb.SnapshotResponseSchema, message);
    version = reported === "" ? version : reported;
    await handle.writeFile(blob);
    bytes += blob.length;
    tail = Buffer.concat([tail, blob]);
    const hashable = Math.max(0, tail.length - DIGEST_BYTES);
    hash.update(tail.subarray(0, hashable));
    tail = tail.subarray(hashable);
  }
  if (!hash.digest().equals(tail)) {
    throw new KvError("corrupt", `snapshot checksum mismatch after ${bytes} bytes`);
  }
  return { bytes, version };
}
