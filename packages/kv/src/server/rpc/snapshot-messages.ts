import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { clusterVersion } from "../../api/version.js";
import { decodeMeta, PAGE_BYTES } from "../../bbolt/format.js";
import { writeEtcdFile } from "../../etcd-file/write-etcd-file.js";
import type { Backend } from "../backend.js";
import { memberInfo } from "../member-record.js";
import { wireHeader, writeMessage } from "./messages.js";

/** Bytes in one message of a snapshot's stream. */
const PIECE_BYTES = 64 * 1024;

/**
 * Streams a snapshot as etcd does: a bbolt database file, followed by its SHA-256. It is a
 * point-in-time view, produced in steps of a few milliseconds and never held in memory whole. Later
 * writes are excluded. Versions compacted meanwhile are kept until the stream ends.
 */
export async function* snapshotMessages(backend: Backend): AsyncGenerator<Uint8Array> {
  const header = wireHeader(backend.header());
  const hash = createHash("sha256");
  let left = 0;
  const message = (blob: Uint8Array): Uint8Array => {
    left -= blob.length;
    return writeMessage(pb.SnapshotResponseSchema, snapshotFields(header, blob, left, backend));
  };
  for await (const chunk of databaseFile(backend)) {
    // The first chunk starts with the meta page, which has the page count.
    if (left === 0) left = (decodeMeta(Buffer.from(chunk))?.pages ?? 0) * PAGE_BYTES + 32;
    hash.update(chunk);
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
      yield message(chunk.subarray(at, at + PIECE_BYTES));
    }
  }
  yield message(hash.digest());
}

function snapshotFields(
  header: MessageInitShape<typeof pb.ResponseHeaderSchema>,
  blob: Uint8Array,
  left: number,
  { version }: Backend,
): MessageInitShape<typeof pb.SnapshotResponseSchema> {
  return { header, blob: Uint8Array.from(blob), remainingBytes: BigInt(left), version };
}

/** Yields the database file, skipping empty chunks. */
async function* databaseFile({ store, log, version }: Backend): AsyncGenerator<Uint8Array> {
  const cluster = { members: log.members().map(memberInfo), version: clusterVersion(version) };
  const file = store.snapshotBy((keyspace, moment) => writeEtcdFile(keyspace, moment, cluster));
  for await (const chunk of file) {
    if (chunk.length > 0) yield chunk;
  }
}
