/**
 * A caller's permissions: `read` views the cluster, `deploy` also changes units, and `admin` also
 * manages machines and tokens.
 */
export type Role = "read" | "deploy" | "admin";

/** A token, without its secret. */
export interface TokenInfo {
  readonly id: string;
  /** The token's owner or purpose. */
  readonly name: string;
  readonly role: Role;
  /** The project that the token is limited to. */
  readonly project?: string;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  readonly expiresAt?: number;
  /** Set for the dashboard's unused `link`, and for the `session` that a link has given. */
  readonly login?: "link" | "session";
}

/** A request to create an API token. */
export interface PostToken {
  readonly name: string;
  readonly role: Role;
  /** Limits the token to this project. The role must be `read` or `deploy`. */
  readonly project?: string;
  /** The token's lifetime in milliseconds. Default: until it is revoked. */
  readonly ttlMs?: number;
}

/** A newly created token. */
export interface NewToken extends TokenInfo {
  /**
   * The secret, to send as `Authorization: Bearer …`. It is returned only once; the cluster stores
   * only its hash.
   */
  readonly token: string;
}
