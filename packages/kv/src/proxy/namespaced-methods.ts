import type { Buffer } from "node:buffer";
import type { Namespace, ResponseHeader, Writer } from "@flotilla/kv-client/internal";
import {
  encode,
  Reader,
  readDeleteRequest,
  readDeleteResponse,
  readPutRequest,
  readPutResponse,
  readRangeRequest,
  readRangeResponse,
  readTimeToLiveResponse,
  readTxnRequest,
  readTxnResponse,
  type WithHeader,
  writeDeleteRequest,
  writeDeleteResponse,
  writePutRequest,
  writePutResponse,
  writeRangeRequest,
  writeRangeResponse,
  writeTimeToLiveResponse,
  writeTxnRequest,
  writeTxnResponse,
} from "@flotilla/kv-client/internal";
import type { UnaryMethod } from "../server/rpc/rpc.js";
import type { Upstream } from "./upstream.js";

/** The codecs and key mapping of one method. */
interface MethodMapping<Request, Response> {
  readonly read: (reader: Reader) => Request;
  readonly write: (writer: Writer, request: Request) => void;
  readonly inner: (request: Request) => Request;
  readonly readAnswer: (reader: Reader) => WithHeader<Response>;
  readonly writeAnswer: (writer: Writer, header: ResponseHeader, response: Response) => void;
  readonly outer: (response: Response) => Response;
}

/** Returns the methods that map keys to the namespace. They replace the pass-through ones. */
export function namespacedMethods(upstream: Upstream, space: Namespace): readonly UnaryMethod[] {
  const method = <Q, A>(name: string, mapping: MethodMapping<Q, A>): UnaryMethod => {
    const path = `/etcdserverpb.KV/${name}`;
    return {
      kind: "unary",
      path,
      handle: async (bytes, call) => {
        const request = encode(mapping.write, mapping.inner(mapping.read(new Reader(bytes))));
        const answer = mapping.readAnswer(new Reader(await upstream.unary(path, request, call)));
        return encode(mapping.writeAnswer, answer.header, mapping.outer(answer.result));
      },
    };
  };
  return [
    method("Range", {
      read: readRangeRequest,
      write: writeRangeRequest,
      inner: (request) => space.request(request),
      readAnswer: readRangeResponse,
      writeAnswer: writeRangeResponse,
      outer: (result) => ({ ...result, kvs: result.kvs.map((pair) => space.outer(pair)) }),
    }),
    method("Put", {
      read: readPutRequest,
      write: writePutRequest,
      inner: (request) => space.request(request),
      readAnswer: readPutResponse,
      writeAnswer: writePutResponse,
      outer: ({ prevKv }) => ({ prevKv: space.outerOrNull(prevKv) }),
    }),
    method("DeleteRange", {
      read: readDeleteRequest,
      write: writeDeleteRequest,
      inner: (request) => space.request(request),
      readAnswer: readDeleteResponse,
      writeAnswer: writeDeleteResponse,
      outer: (result) => ({
        ...result,
        prevKvs: result.prevKvs.map((pair) => space.outer(pair)),
      }),
    }),
    method("Txn", {
      read: readTxnRequest,
      write: writeTxnRequest,
      inner: (request) => space.transaction(request),
      readAnswer: readTxnResponse,
      writeAnswer: writeTxnResponse,
      outer: (result) => ({
        ...result,
        responses: result.responses.map((response) => space.response(response)),
      }),
    }),
    leaseMethod(upstream, space),
  ];
}

/** LeaseTimeToLive, returning only the lease's keys that are in the namespace. */
function leaseMethod(upstream: Upstream, space: Namespace): UnaryMethod {
  const path = "/etcdserverpb.Lease/LeaseTimeToLive";
  return {
    kind: "unary",
    path,
    handle: async (bytes, call): Promise<Buffer> => {
      const answer = readTimeToLiveResponse(new Reader(await upstream.unary(path, bytes, call)));
      const keys = answer.keys.filter((key) => space.has(key)).map((key) => space.outerKey(key));
      return encode(writeTimeToLiveResponse, { ...answer, keys });
    },
  };
}
