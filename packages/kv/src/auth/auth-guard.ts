import type { Bytes, TxnRequest } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { Author } from "@flotilla/kv-client/internal";
import { TOKEN } from "@flotilla/kv-client/internal";
import { denied } from "../access/checks.js";
import type { AccessPolicy } from "../access/types.js";
import type { AuthState } from "./auth-state.js";
import {
  ANONYMOUS,
  checkAdmin,
  checkRead,
  checkTxn,
  checkUser,
  checkWrite,
  TRUSTED,
} from "./authorize.js";
import type { TokenProvider } from "./token-provider.js";

/** The credentials presented with a call. */
export interface Caller {
  /** The first value of a header. */
  metadata(name: string): string | undefined;
  /** The common name of the client certificate, if it is used as the user name. */
  readonly commonName: string | undefined;
  /** The limits that the member's authorizer set for the connection; undefined for none. */
  readonly policy?: AccessPolicy | undefined;
}

/** The member state that the guard reads. */
export interface GuardedState {
  readonly auth: AuthState;
  readonly appliedIndex: number;
}

/** Authenticates callers and checks their permissions. In-process callers are trusted. */
export class AuthGuard {
  readonly #store: GuardedState;
  readonly #tokens: TokenProvider;
  readonly #catchUp: (signal?: AbortSignal) => Promise<void>;

  /** `catchUp` resolves once everything committed is applied here. */
  constructor(
    store: GuardedState,
    tokens: TokenProvider,
    catchUp: (signal?: AbortSignal) => Promise<void>,
  ) {
    this.#store = store;
    this.#tokens = tokens;
    this.#catchUp = catchUp;
  }

  get enabled(): boolean {
    return this.#store.auth.enabled;
  }

  /**
   * Identifies the caller by token, or else by certificate. If another member has just issued the
   * token, waits until it is applied here. Rejects with KvError `invalid-auth-token`.
   */
  async author(caller: Caller | undefined, signal?: AbortSignal): Promise<Author> {
    if (caller === undefined) return TRUSTED;
    if (!this.enabled) return ANONYMOUS;
    if (caller.policy?.isExemptFromRoles) return TRUSTED;
    const token = tokenOf(caller);
    if (token === undefined) return this.#byCertificate(caller);
    const index = this.#tokens.indexOf(token);
    if (index > this.#store.appliedIndex) await this.#catchUp(signal);
    const verifying = this.#tokens.verify?.(token);
    if (verifying !== undefined) await verifying;
    const owner = this.#tokens.owner(token, this.#store.auth.revision);
    if (owner === null) throw new KvError("invalid-auth-token");
    return { ...owner, trusted: false };
  }

  /** Verifies the caller's token, so that {@link nameOf} knows its user. */
  async verify(caller: Caller): Promise<void> {
    const token = tokenOf(caller);
    if (token !== undefined) await this.#tokens.verify?.(token);
  }

  /** Returns the caller's user name if known here, or "". Do not use it to grant access. */
  nameOf(caller: Caller): string {
    const token = tokenOf(caller);
    if (token === undefined) return caller.commonName ?? "";
    return this.#tokens.owner(token, this.#store.auth.revision)?.user ?? "";
  }

  /**
   * Identifies the caller and requires an existing user, as lease grants and member queries do.
   * Rejects with KvError `user-empty` for an unauthenticated caller.
   */
  async user(caller: Caller | undefined, signal?: AbortSignal): Promise<Author> {
    const author = await this.author(caller, signal);
    checkUser(this.#store.auth, author);
    return author;
  }

  async checkAdmin(caller: Caller | undefined): Promise<void> {
    if (caller?.policy !== undefined) throw denied(caller.policy);
    if (!this.enabled || caller === undefined) return;
    checkAdmin(this.#store.auth, await this.author(caller));
  }

  /** Checks read permission. Call it immediately before the read, with no `await` in between. */
  checkRead(author: Author, key: Bytes, rangeEnd?: Bytes): void {
    checkRead(this.#store.auth, author, key, rangeEnd);
  }

  /** Like {@link checkRead}, for a read-only transaction. */
  checkReads(author: Author, request: TxnRequest): void {
    checkTxn(this.#store.auth, author, request, () => []);
  }

  /** Like {@link checkRead}, for a write. */
  checkWrite(author: Author, key: Bytes): void {
    checkWrite(this.#store.auth, author, key, undefined);
  }

  /** Whether the author has full access, so that per-key checks can be skipped. */
  isAdmin({ trusted, user }: Author): boolean {
    return !this.enabled || trusted || this.#store.auth.isRoot(user);
  }

  /** Changes whenever permissions may have changed. It is 0 while authentication is off. */
  get stamp(): number {
    const { enabled, revision } = this.#store.auth;
    return enabled ? revision : 0;
  }

  /** Whether an already authenticated user may read the range under the current permissions. */
  mayRead(user: string, key: Bytes, rangeEnd?: Bytes): boolean {
    const { auth } = this.#store;
    if (!auth.enabled || auth.isRoot(user)) return true;
    return auth.permissionsOf(user).mayRead(key, rangeEnd);
  }

  #byCertificate({ commonName }: Caller): Author {
    if (commonName === undefined) return ANONYMOUS;
    return { user: commonName, revision: this.#store.auth.revision, trusted: false };
  }
}

/** Returns the token without the `Bearer` prefix that HTTP clients add (RFC 6750). */
function tokenOf(caller: Caller): string | undefined {
  const token = caller.metadata(TOKEN) ?? caller.metadata("authorization");
  return token?.replace(/^Bearer /i, "");
}
