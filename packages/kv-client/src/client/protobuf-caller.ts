import { Buffer } from "node:buffer";
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Caller } from "./caller.js";
import type { CallOptions } from "./key-value.js";

/** A unary RPC: its path, and its request and response schemas. */
export interface Rpc<Request extends DescMessage, Response extends DescMessage> {
  readonly path: string;
  readonly request: Request;
  readonly response: Response;
}

/** Makes {@link Rpc}s of one service. */
export function rpcOf(
  service: string,
): <Request extends DescMessage, Response extends DescMessage>(
  method: string,
  request: Request,
  response: Response,
) => Rpc<Request, Response> {
  return (method, request, response) => ({ path: `/${service}/${method}`, request, response });
}

/** Wraps a {@link Caller} for infrequent RPCs, which use the generated protobuf messages. */
export class ProtobufCaller {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Makes an idempotent call, which may be retried after any failure. */
  async read<Q extends DescMessage, R extends DescMessage>(
    rpc: Rpc<Q, R>,
    request: MessageInitShape<Q>,
    options?: CallOptions,
  ): Promise<MessageShape<R>> {
    return await this.#unary(rpc, request, true, options);
  }

  /** Makes a call that is retried only if it certainly was not executed. */
  async write<Q extends DescMessage, R extends DescMessage>(
    rpc: Rpc<Q, R>,
    request: MessageInitShape<Q>,
    options?: CallOptions,
  ): Promise<MessageShape<R>> {
    return await this.#unary(rpc, request, false, options);
  }

  /** Calls one endpoint, without failover. */
  async at<Q extends DescMessage, R extends DescMessage>(
    endpoint: string,
    { path, request, response }: Rpc<Q, R>,
    asked: MessageInitShape<Q>,
    options?: CallOptions,
  ): Promise<MessageShape<R>> {
    const bytes = encode(request, asked);
    return fromBinary(response, await this.#caller.at(endpoint, path, bytes, options?.signal));
  }

  async #unary<Q extends DescMessage, R extends DescMessage>(
    { path, request, response }: Rpc<Q, R>,
    asked: MessageInitShape<Q>,
    idempotent: boolean,
    options: CallOptions | undefined,
  ): Promise<MessageShape<R>> {
    const repeat = { idempotent, signal: options?.signal };
    return fromBinary(response, await this.#caller.unary(path, encode(request, asked), repeat));
  }
}

function encode<Q extends DescMessage>(schema: Q, init: MessageInitShape<Q>): Buffer {
  return Buffer.from(toBinary(schema, create(schema, init)));
}
