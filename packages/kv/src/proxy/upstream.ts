import { Buffer } from "node:buffer";
import type { Caller, GrpcChannel } from "@flotilla/kv-client/internal";
import { type CallFailure, grpcFailure, HAS_LEADER, TOKEN } from "@flotilla/kv-client/internal";
import type { RpcCall, RpcStream, RpcStreamHandler } from "../server/rpc/rpc.js";

/** Client metadata that is forwarded to the cluster. */
const CARRIED = [TOKEN, "authorization", HAS_LEADER];

/** Idempotent methods, which may be retried on another member. */
const READS =
  /\/(Range|\w*List|\w*Get|Status|AuthStatus|Leader|LeaseLeases|LeaseTimeToLive|Authenticate)$/;
/** Long-running methods, which get no timeout. */
const WAITS = /\/(Lock|Campaign|Compact|Defragment|Hash|HashKV)$/;

/** Forwards calls to the cluster with each client's credentials. Rejects with KvError. */
export class Upstream {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Forwards a unary call. It is aborted with the client's call, including at its deadline. */
  async unary(path: string, request: Uint8Array, call: RpcCall): Promise<Buffer> {
    const metadata = forwardedMetadata(call);
    const { signal } = call;
    const bytes = bufferOf(request);
    if (WAITS.test(path)) {
      const channel = this.#channel();
      return await unwrapFailure(
        channel.unary(path, bytes, { timeoutMs: Number.POSITIVE_INFINITY, signal, metadata }),
      );
    }
    return await this.#caller.run({ idempotent: READS.test(path), signal }, (channel, settings) =>
      channel.unary(path, bytes, { ...settings, metadata }),
    );
  }

  async *receive(path: string, request: Uint8Array, call: RpcCall): AsyncGenerator<Buffer> {
    const settings = { signal: call.signal, metadata: forwardedMetadata(call) };
    try {
      yield* this.#channel().receive(path, bufferOf(request), settings);
    } catch (failure) {
      throw (failure as CallFailure).error;
    }
  }

  /** Relays a bidirectional stream, with backpressure in both directions. */
  relay(path: string, stream: RpcStream): RpcStreamHandler {
    const relayed = this.#channel().bidi(path, forwardedMetadata(stream));
    let isOver = false;
    relayed.on("data", (message: Buffer) => {
      if (!stream.write(message)) relayed.pause();
    });
    relayed.on("drain", () => stream.resume());
    const end = (error?: unknown): void => {
      if (isOver) return;
      isOver = true;
      stream.end(error === undefined ? undefined : grpcFailure(error, "the cluster").error);
    };
    relayed.on("error", end);
    relayed.on("end", () => end());
    return {
      message: (bytes) => {
        if (!relayed.write(Buffer.from(bytes))) stream.pause();
      },
      drained: () => relayed.resume(),
      halfClosed: () => relayed.end(),
      closed: () => {
        isOver = true;
        relayed.cancel();
      },
    };
  }

  #channel(): GrpcChannel {
    return this.#caller.next().channel;
  }
}

async function unwrapFailure(answer: Promise<Buffer>): Promise<Buffer> {
  try {
    return await answer;
  } catch (failure) {
    throw (failure as CallFailure).error;
  }
}

function forwardedMetadata(call: Pick<RpcCall, "metadata">): Readonly<Record<string, string>> {
  const fields = CARRIED.flatMap((name) => {
    const value = call.metadata(name);
    return value === undefined ? [] : [[name, value] as const];
  });
  return Object.fromEntries(fields);
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
