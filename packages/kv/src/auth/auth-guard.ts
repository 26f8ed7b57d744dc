import { denied } from "../access/checks.js";
import type { AccessPolicy } from "../access/types.js";
import { KvError } from "../api/errors.js";
import { TOKEN } from "../api/metadata.js";
import type { Author, Bytes, TxnRequest } from "../api/types.js";
import type { AuthState } from "./auth-state.js";
import {
  checkAdmin,
  checkRead,
  checkTxn,
  checkUser,
  checkWrite,
  NOBODY,
  TRUSTED,
} from "./authorize.js";
import type { TokenProvider } from "./token-provider.js";

/** What a call tells of who makes it. */
export interface Caller {
  /** The first value of a header. */
  metadata(name: string): string | undefined;
  /** The common name of the caller's certificate, where that names a user. */
  readonly commonName: string | undefined;
  /** The limits that the member's authorizer set for the connection; undefined for none. */
  readonly policy?: AccessPolicy | undefined;
}

/** What the guard needs of a member. */
export interface GuardedState {
  readonly auth: AuthState;
  readonly appliedIndex: number;
}

/** Finds out who calls, and refuses what they may not. Callers of the process itself are trusted. */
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
   * Who makes a call: by its token, else by its certificate. Rejects with KvError `invalid-auth-token`.
   * A token that another member has just made is waited for.
   */
  async author(caller: Caller | undefined, signal?: AbortSignal): Promise<Author> {
    if (caller === undefined) return TRUSTED;
    if (!this.enabled) return NOBODY;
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

  /** Who makes a call, as far as that is known here; empty for nobody. Lets nobody in. */
  nameOf(caller: Caller): string {
    const token = tokenOf(caller);
    if (token === undefined) return caller.commonName ?? "";
    return this.#tokens.owner(token, this.#store.auth.revision)?.user ?? "";
  }

  /**
   * Resolves to who calls, who must be a user: what it takes to grant a lease or look at a member. Rejects
   * with KvError `user-empty` for nobody.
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

  /** To be called right before what is read is read, with nothing in between. */
  checkRead(author: Author, key: Bytes, rangeEnd?: Bytes): void {
    checkRead(this.#store.auth, author, key, rangeEnd);
  }

  /** As {@link checkRead}, of a transaction that changes nothing. */
  checkReads(author: Author, request: TxnRequest): void {
    checkTxn(this.#store.auth, author, request, () => []);
  }

  /** As {@link checkRead}, of what is to be changed. */
  checkWrite(author: Author, key: Bytes): void {
    checkWrite(this.#store.auth, author, key, undefined);
  }

  /** Spares who may everything a look at each key. */
  isAdmin({ trusted, user }: Author): boolean {
    return !this.enabled || trusted || this.#store.auth.isRoot(user);
  }

  /** Another number whenever what somebody may do could be another: 0 while authentication is off. */
  get stamp(): number {
    const { enabled, revision } = this.#store.auth;
    return enabled ? revision : 0;
  }

  /** Whether a user who was let in before may read this by the users and roles of now. */
  mayRead(user: string, key: Bytes, rangeEnd?: Bytes): boolean {
    const { auth } = this.#store;
    if (!auth.enabled || auth.isRoot(user)) return true;
    return auth.permissionsOf(user).mayRead(key, rangeEnd);
  }

  #byCertificate({ commonName }: Caller): Author {
    if (commonName === undefined) return NOBODY;
    return { user: commonName, revision: this.#store.auth.revision, trusted: false };
  }
}

/** HTTP's clients name the scheme before it (RFC 6750), those of gRPC do not. */
function tokenOf(caller: Caller): string | undefined {
  const token = caller.metadata(TOKEN) ?? caller.metadata("authorization");
  return token?.replace(/^Bearer /i, "");
}
