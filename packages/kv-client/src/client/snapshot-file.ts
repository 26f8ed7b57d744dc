import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { fromBinary } from "@bufbuild/protobuf";
import { replaceFile } from "@flotilla/internal/node";
import { KvError } from "../api/errors.js";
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
  const saved = { file, bytes: 0, version: "" };
  async function* verified(): AsyncGenerator<Uint8Array> {
    const hash = createHash("sha256");
    // The last bytes may be the digest, so they are not hashed until more data arrives.
    let tail = Buffer.alloc(0);
    for await (const message of caller.streamAt(endpoint, PATH, Buffer.alloc(0), signal)) {
      const { blob, version } = fromBinary(pb.SnapshotResponseSchema, message);
      if (version !== "") saved.version = version;
      yield blob;
      saved.bytes += blob.length;
      tail = Buffer.concat([tail, blob]);
      const hashable = Math.max(0, tail.length - DIGEST_BYTES);
      hash.update(tail.subarray(0, hashable));
      tail = tail.subarray(hashable);
    }
    if (!hash.digest().equals(tail)) {
      throw new KvError("corrupt", `snapshot checksum mismatch after ${saved.bytes} bytes`);
    }
  }

  await replaceFile(file, verified(), { temporary: `${file}.part` });
  return saved;
}
