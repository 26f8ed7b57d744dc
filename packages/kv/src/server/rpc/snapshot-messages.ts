import { Buffer } from "node:buffer";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { decodeMeta, PAGE_BYTES } from "../../bbolt/format.js";
import type { Backend } from "../backend.js";
import { snapshotFile } from "../snapshot-file.js";
import { wireHeader, writeMessage } from "./messages.js";

/** Bytes in one message of a snapshot's stream. */
const PIECE_BYTES = 64 * 1024;

/** Streams a snapshot in etcd's messages. */
export async function* snapshotMessages(backend: Backend): AsyncGenerator<Uint8Array> {
  const header = wireHeader(backend.header());
  let left = 0;
  const message = (blob: Uint8Array): Uint8Array => {
    left -= blob.length;
    return writeMessage(pb.SnapshotResponseSchema, snapshotFields(header, blob, left, backend));
  };
  for await (const chunk of snapshotFile(backend)) {
    // The first chunk starts with the meta page, which has the page count.
    if (left === 0) left = (decodeMeta(Buffer.from(chunk))?.pages ?? 0) * PAGE_BYTES + 32;
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
      yield message(chunk.subarray(at, at + PIECE_BYTES));
    }
  }
}

function snapshotFields(
  header: MessageInitShape<typeof pb.ResponseHeaderSchema>,
  blob: Uint8Array,
  left: number,
  { version }: Backend,
): MessageInitShape<typeof pb.SnapshotResponseSchema> {
  return { header, blob: Uint8Array.from(blob), remainingBytes: BigInt(left), version };
}
