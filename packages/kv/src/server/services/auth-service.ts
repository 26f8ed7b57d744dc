import type { Permission } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AuthAction, Author, CommandResult } from "@flotilla/kv-client/internal";
import { ROOT } from "../../auth/auth-state.js";
import { checkAdmin } from "../../auth/authorize.js";
import { hashPassword, importedHash, matchesPassword } from "../../auth/passwords.js";
import type { TokenProvider } from "../../auth/token-provider.js";
import type { Backend } from "../backend.js";
import type { RequestOptions } from "./kv-service.js";

type AuthResult = Extract<CommandResult, { type: "auth" }>;

/** A password, or bcrypt's hash of one. */
export type Password = string | { readonly hash: string };

/** The permission reported for the root role, regardless of its grants. */
const EVERYTHING: Permission = {
  type: "readwrite",
  key: new Uint8Array(0),
  rangeEnd: new Uint8Array(1),
};

/** Maximum login attempts while users or roles change concurrently. */
const LOGINS_MAX = 10;

/** etcd's Auth service, free of any RPC library. Every method rejects with KvError. */
export class AuthService {
  readonly #backend: Backend;
  readonly #tokens: TokenProvider;
  readonly #bcryptCost: number;

  constructor(backend: Backend, tokens: TokenProvider, bcryptCost: number) {
    this.#bcryptCost = bcryptCost;
    this.#backend = backend;
    this.#tokens = tokens;
  }

  /** Makes a change of users and roles. */
  async change(change: AuthAction, options?: RequestOptions): Promise<AuthResult> {
    this.#backend.checkNotLearner();
    return await this.#backend.proposeFor({ type: "auth", change }, options);
  }

  /** With a null `password`, the user can authenticate only with a certificate. */
  async addUser(
    user: string,
    password: Password | null,
    options?: RequestOptions,
  ): Promise<AuthResult> {
    if (user === "") throw new KvError("user-empty");
    const passwordHash = password === null ? "" : await this.#hashOf(password);
    return await this.change({ action: "user-add", user, passwordHash }, options);
  }

  async changePassword(
    user: string,
    password: Password,
    options?: RequestOptions,
  ): Promise<AuthResult> {
    const passwordHash = await this.#hashOf(password);
    return await this.change({ action: "user-password", user, passwordHash }, options);
  }

  /**
   * Returns a token for a user and password. The password is checked here and never enters the log.
   * If users or roles change meanwhile, it is checked again.
   */
  async authenticate(user: string, password: string, options?: RequestOptions): Promise<string> {
    this.#backend.checkNotLearner();
    const { auth } = this.#backend.store;
    await this.#backend.readBarrier(options?.signal);
    for (let attempt = 0; attempt < LOGINS_MAX; attempt++) {
      const checked = await this.#checkPassword(user, password);
      const change = { action: "authenticate", user, token: this.#tokens.prefix() } as const;
      const { token } = await this.#backend.propose({ type: "auth", change }, options?.signal);
      if (this.#backend.store.auth.revision === checked) {
        return await this.#tokens.issue(user, token, checked);
      }
    }
    throw new KvError(auth.enabled ? "auth-old-revision" : "auth-not-enabled");
  }

  async status(options?: RequestOptions): Promise<{ enabled: boolean; revision: number }> {
    await this.#reader(options);
    const { enabled, revision } = this.#backend.store.auth;
    return { enabled, revision };
  }

  /** Returns a user's roles. Users other than root may query only their own. */
  async userRoles(name: string, options?: RequestOptions): Promise<readonly string[]> {
    const author = await this.#reader(options);
    const { auth } = this.#backend.store;
    if (author.user !== name) checkAdmin(auth, author);
    const user = auth.user(name);
    if (user === undefined) throw new KvError("user-not-found");
    return user.roles;
  }

  async users(options?: RequestOptions): Promise<readonly string[]> {
    const author = await this.#reader(options);
    const { auth } = this.#backend.store;
    checkAdmin(auth, author);
    return auth.users().map(({ name }) => name);
  }

  /** Returns a role's permissions. Users other than root may query only their own roles. */
  async permissions(name: string, options?: RequestOptions): Promise<readonly Permission[]> {
    const author = await this.#reader(options);
    const { auth } = this.#backend.store;
    if (auth.user(author.user)?.roles.includes(name) !== true) checkAdmin(auth, author);
    const role = auth.role(name);
    if (role === undefined) throw new KvError("role-not-found");
    return name === ROOT ? [EVERYTHING] : role.permissions;
  }

  async roles(options?: RequestOptions): Promise<readonly string[]> {
    const author = await this.#reader(options);
    const { auth } = this.#backend.store;
    checkAdmin(auth, author);
    return auth.roles().map(({ name }) => name);
  }

  /** Waits for a read barrier, then identifies the caller. */
  async #reader(options: RequestOptions | undefined): Promise<Author> {
    this.#backend.checkNotLearner();
    await this.#backend.readBarrier(options?.signal);
    return await this.#backend.guard.author(options?.caller, options?.signal);
  }

  async #hashOf(password: Password): Promise<string> {
    if (typeof password !== "string") return importedHash(password.hash);
    return await hashPassword(password, this.#bcryptCost);
  }

  /** Verifies the password and resolves to the auth revision at which it was valid. */
  async #checkPassword(name: string, password: string): Promise<number> {
    const { auth } = this.#backend.store;
    if (!auth.enabled) throw new KvError("auth-not-enabled");
    const user = auth.user(name);
    if (user === undefined) throw new KvError("auth-failed");
    if (user.passwordHash === "") throw new KvError("no-password-user");
    const { revision } = auth;
    if (!(await matchesPassword(password, user.passwordHash))) throw new KvError("auth-failed");
    return revision;
  }
}
