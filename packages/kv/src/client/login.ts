import { Buffer } from "node:buffer";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { KvErrorCode } from "../api/errors.js";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import type { CallFailure } from "./call-failure.js";
import type { GrpcChannel } from "./grpc-channel.js";

/** A client's login credentials. */
export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** Of calls that were refused, before anything was done, because of their token. */
const STALE: ReadonlySet<KvErrorCode> = new Set([
  // It ended, or the member has started anew and knows none.
  "invalid-auth-token",
  // Users or roles have changed since.
  "auth-old-revision",
  // Auth was off when this client logged in.
  "user-empty",
]);

/** Whether the call may succeed with a new token. */
export function isStaleLogin({ error }: CallFailure): boolean {
  return STALE.has(error.code);
}

/** A token, had once and shared by all calls until it is refused. */
export class Login {
  readonly #request: Buffer;
  /** Undefined: not asked yet; null: the store has no auth. */
  #token: string | null | undefined;
  /** One login at a time with each server: one that hangs holds up nobody at the others. */
  readonly #pending = new Map<GrpcChannel, Promise<string | null>>();

  constructor({ username, password }: Credentials) {
    const request = create(pb.AuthenticateRequestSchema, { name: username, password });
    this.#request = Buffer.from(toBinary(pb.AuthenticateRequestSchema, request));
  }

  /** Rejects with a {@link CallFailure}; whatever was to be called then was not. */
  async token(channel: GrpcChannel, timeoutMs: number): Promise<string | null> {
    if (this.#token !== undefined) return this.#token;
    let pending = this.#pending.get(channel);
    if (pending === undefined) {
      pending = this.#ask(channel, timeoutMs).finally(() => this.#pending.delete(channel));
      this.#pending.set(channel, pending);
    }
    return await pending;
  }

  /** This one was refused: the next call gets another. */
  forget(token: string | null): void {
    if (this.#token === token) this.#token = undefined;
  }

  async #ask(channel: GrpcChannel, timeoutMs: number): Promise<string | null> {
    try {
      const bytes = await channel.unary("/etcdserverpb.Auth/Authenticate", this.#request, {
        timeoutMs,
      });
      this.#token = fromBinary(pb.AuthenticateResponseSchema, bytes).token;
    } catch (thrown) {
      const failure = thrown as CallFailure;
      if (failure.error.code !== "auth-not-enabled") throw { ...failure, unexecuted: true };
      this.#token = null;
    }
    return this.#token;
  }
}
