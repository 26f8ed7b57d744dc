import type { KvError, StatusName } from "@flotilla/kv-client";
import type { AccessPolicy } from "../../access/types.js";
import { toKvError } from "../backend.js";
import type { RpcMessage, RpcMethod, RpcStream } from "../rpc/rpc.js";
import { Histogram } from "./histogram.js";

const KINDS = { unary: "unary", "server-stream": "server_stream", bidi: "bidi_stream" } as const;

/** Prometheus' default buckets. */
const HANDLING_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** The call durations of one unary method. */
export interface RpcTimes {
  readonly service: string;
  readonly method: string;
  readonly kind: string;
  readonly seconds: Histogram;
}

/** How often one method was called. */
export interface RpcStarts {
  readonly service: string;
  readonly method: string;
  readonly kind: string;
  readonly count: number;
}

/** The number of a method's calls that ended with one status. */
export interface RpcCount {
  readonly service: string;
  readonly method: string;
  readonly kind: string;
  readonly code: StatusName | "OK";
  readonly count: number;
}

interface Counted {
  readonly path: string;
  readonly kind: RpcMethod["kind"];
  started: number;
  readonly codes: Map<StatusName | "OK", number>;
  readonly seconds: Histogram;
}

/**
 * Counts started and completed calls and times unary ones, for etcd's `grpc_server_started_total`,
 * `grpc_server_handled_total` and `grpc_server_handling_seconds`.
 */
export class RpcCounts {
  readonly #methods: Counted[] = [];
  /** Total bytes of messages received from and sent to clients. */
  receivedBytes = 0;
  sentBytes = 0;

  /** Wraps a method so that its calls are counted. */
  counted(method: RpcMethod): RpcMethod {
    const codes = new Map<StatusName | "OK", number>();
    const seconds = new Histogram(HANDLING_SECONDS);
    const counted: Counted = { path: method.path, kind: method.kind, started: 0, codes, seconds };
    this.#methods.push(counted);
    const count = (code: StatusName | "OK"): void => {
      codes.set(code, (codes.get(code) ?? 0) + 1);
    };
    if (method.kind === "unary") {
      return {
        ...method,
        handle: (request, call) => {
          counted.started++;
          this.receivedBytes += request.length;
          const begun = performance.now();
          const ended = (code: StatusName | "OK"): void => {
            count(code);
            seconds.observe((performance.now() - begun) / 1000);
          };
          const failed = (error: unknown): void => ended(toKvError(error).status);
          try {
            const response = method.handle(request, call);
            response.then((message) => {
              this.#sent(message);
              ended("OK");
            }, failed);
            return response;
          } catch (error) {
            failed(error);
            throw error;
          }
        },
      };
    }
    const sent = (message: RpcMessage): void => this.#sent(message);
    if (method.kind === "server-stream") {
      return {
        ...method,
        handle: async function* (request, call) {
          counted.started++;
          let code: StatusName | "OK" = "Cancelled";
          try {
            for await (const message of method.handle(request, call)) {
              sent(message);
              yield message;
            }
            code = "OK";
          } catch (error) {
            code = toKvError(error).status;
            throw error;
          } finally {
            count(code);
          }
        },
      };
    }
    return {
      ...method,
      open: (stream) => {
        counted.started++;
        const ending = new CountedStream(stream, sent);
        const handler = method.open(ending);
        return {
          message: (bytes) => {
            this.receivedBytes += bytes.length;
            handler.message(bytes);
          },
          drained: () => handler.drained(),
          halfClosed: () => handler.halfClosed(),
          closed: () => {
            count(ending.code);
            handler.closed();
          },
        };
      },
    };
  }

  #sent(message: RpcMessage): void {
    if (message instanceof Uint8Array) this.sentBytes += message.length;
    else for (const piece of message) this.sentBytes += piece.length;
  }

  /** Yields the number of started calls for every method. */
  *starts(): Generator<RpcStarts> {
    for (const { path, kind, started } of this.#methods) {
      const [, service = "", method = ""] = path.split("/");
      yield { service, method, kind: KINDS[kind], count: started };
    }
  }

  /** Yields the durations of every unary method that has completed a call. */
  *times(): Generator<RpcTimes> {
    for (const { path, kind, codes, seconds } of this.#methods) {
      const [, service = "", method = ""] = path.split("/");
      if (kind === "unary" && codes.size > 0) yield { service, method, kind: KINDS[kind], seconds };
    }
  }

  /** Yields counts by method and status. OK is always included, so that idle methods appear. */
  *[Symbol.iterator](): Generator<RpcCount> {
    for (const { path, kind, codes } of this.#methods) {
      const [, service = "", method = ""] = path.split("/");
      if (!codes.has("OK")) yield { service, method, kind: KINDS[kind], code: "OK", count: 0 };
      for (const [code, count] of codes) {
        yield { service, method, kind: KINDS[kind], code, count };
      }
    }
  }
}

/** Records a stream's final status. It is Cancelled if the client disconnects. */
class CountedStream implements RpcStream {
  code: StatusName | "OK" = "Cancelled";
  readonly #stream: RpcStream;
  readonly #onSent: (message: Uint8Array) => void;

  constructor(stream: RpcStream, onSent: (message: Uint8Array) => void) {
    this.#stream = stream;
    this.#onSent = onSent;
  }

  get signal(): AbortSignal {
    return this.#stream.signal;
  }

  get commonName(): string | undefined {
    return this.#stream.commonName;
  }

  get policy(): AccessPolicy | undefined {
    return this.#stream.policy;
  }

  get address(): string {
    return this.#stream.address;
  }

  metadata(name: string): string | undefined {
    return this.#stream.metadata(name);
  }

  write(message: Uint8Array): boolean {
    this.#onSent(message);
    return this.#stream.write(message);
  }

  keeps(bytes: number): void {
    this.#stream.keeps(bytes);
  }

  end(error?: KvError): void {
    this.code = error === undefined ? "OK" : error.status;
    this.#stream.end(error);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }
}
