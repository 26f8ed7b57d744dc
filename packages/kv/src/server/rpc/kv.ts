import { KvError } from "@flotilla/kv-client";
import {
  encode,
  Reader,
  readCompactionRequest,
  readDeleteRequest,
  readPutRequest,
  readRangeRequest,
  readTxnRequest,
  writeDeleteResponse,
  writeHeaderOnly,
  writePutResponse,
  writeRangeResponse,
  writeRangeStreamResponse,
  writeTxnResponse,
} from "@flotilla/kv-client/internal";
import type { RangeChunk } from "../../store/range/chunks.js";
import type { Backend } from "../backend.js";
import type { KvService } from "../services/kv-service.js";
import type { RpcMethod } from "./rpc.js";

/** The largest message that gRPC for Go, and therefore etcd, sends. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/**
 * Returns the RPC methods of etcd's KV service. They pass no abort signal, because a proposal
 * cannot be withdrawn and reads are short.
 */
export function kvMethods(backend: Backend, kv: KvService): readonly RpcMethod[] {
  return [
    {
      kind: "unary",
      path: "/etcdserverpb.KV/Range",
      handle: async (bytes, caller) => {
        const answer = await kv.rangeAnswer(readRangeRequest(new Reader(bytes)), { caller });
        if ("chunks" in answer) return await encodeChunks(backend, answer.chunks);
        return encode(writeRangeResponse, backend.header(answer.revision), answer.result);
      },
    },
    {
      kind: "server-stream",
      path: "/etcdserverpb.KV/RangeStream",
      handle: async function* (bytes, caller) {
        const request = readRangeRequest(new Reader(bytes));
        for await (const { kvs, revision, end } of kv.rangeStream(request, { caller })) {
          const last = end === null ? null : { header: backend.header(revision), end };
          yield encode(writeRangeStreamResponse, kvs, last);
        }
      },
    },
    {
      kind: "unary",
      path: "/etcdserverpb.KV/Put",
      handle: (bytes, caller) =>
        kv
          .put(readPutRequest(new Reader(bytes)), { bytes: bytes.length, caller })
          .then(({ result, revision }) =>
            encode(writePutResponse, backend.header(revision), result),
          ),
    },
    {
      kind: "unary",
      path: "/etcdserverpb.KV/DeleteRange",
      handle: async (bytes, caller) => {
        const request = readDeleteRequest(new Reader(bytes));
        const { result, revision } = await kv.deleteRange(request, { bytes: bytes.length, caller });
        return encode(writeDeleteResponse, backend.header(revision), result);
      },
    },
    {
      kind: "unary",
      path: "/etcdserverpb.KV/Txn",
      handle: async (bytes, caller) => {
        const request = readTxnRequest(new Reader(bytes), backend.limits.maxTxnOps);
        const { result, revision } = await kv.txn(request, { bytes: bytes.length, caller });
        return encode(writeTxnResponse, backend.header(revision), result);
      },
    },
    {
      kind: "unary",
      path: "/etcdserverpb.KV/Compact",
      handle: async (bytes, caller) => {
        const { revision } = await kv.compact(readCompactionRequest(new Reader(bytes)), { caller });
        return encode(writeHeaderOnly, backend.header(revision));
      },
    },
  ];
}

/** Encodes a large response in pieces. Concatenated protobuf messages decode as one. */
async function encodeChunks(
  backend: Backend,
  chunks: AsyncIterable<RangeChunk>,
): Promise<readonly Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const { kvs, revision, end } of chunks) {
    const header = pieces.length === 0 ? backend.header(revision) : null;
    const { more = false, count = 0 } = end ?? {};
    const piece = encode(writeRangeResponse, header, { kvs, more, count });
    bytes += piece.length;
    if (bytes > MESSAGE_BYTES_MAX) {
      const message = `grpc: trying to send message larger than max (${MESSAGE_BYTES_MAX})`;
      throw new KvError("too-many-requests", message);
    }
    pieces.push(piece);
  }
  return pieces;
}
