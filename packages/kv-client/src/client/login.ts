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

/** Errors that reject a call because of its token, before it is executed. */
const STALE: ReadonlySet<KvErrorCode> = new Set([
  // The token expired, or the member restarted and lost its tokens.
  "invalid-auth-token",
  // Users or roles have changed since the login.
  "auth-old-revision",
  // Auth was off when this client logged in.
  "user-empty",
]);

/** Whether the call may succeed with a new token. */
export function isStaleLogin({ error }: CallFailure): boolean {
  return STALE.has(error.code);
}

/** Obtains a token once and shares it between calls until it is rejected. */
export class Login {
  readonly #request: Buffer;
  /** Undefined before the login. Null if authentication is off. */
  #token: string | null | undefined;
  /** One pending login per server, so that a hung server does not block logins on others. */
  readonly #pending = new Map<GrpcChannel, Promise<string | null>>();

  constructor({ username, password }: Credentials) {
    const request = create(pb.AuthenticateRequestSchema, { name: username, password });
    this.#request = Buffer.from(toBinary(pb.AuthenticateRequestSchema, request));
  }

  /** Rejects with a {@link CallFailure} marked as unexecuted. */
  async token(channel: GrpcChannel, timeoutMs: number): Promise<string | null> {
    if (this.#token !== undefined) return this.#token;
    return await this.#pending.getOrInsertComputed(channel, () =>
      this.#authenticate(channel, timeoutMs).finally(() => this.#pending.delete(channel)),
    );
  }

  /** Discards a rejected token, so that the next call logs in again. */
  forget(token: string | null): void {
    if (this.#token === token) this.#token = undefined;
  }

  async #authenticate(channel: GrpcChannel, timeoutMs: number): Promise<string | null> {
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
