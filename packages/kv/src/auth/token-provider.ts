import type { AuthAction } from "@flotilla/kv-client/internal";

/** The user that a token identifies. */
export interface TokenOwner {
  readonly user: string;
  /** The auth revision for which the token is valid. */
  readonly revision: number;
}

/** Issues and validates tokens (etcd's `--auth-token`). */
export interface TokenProvider {
  /** Returns the token prefix to put in an `authenticate` command. */
  prefix(): string;
  /** Called when an auth change is applied at log `index`, to create or invalidate tokens. */
  changed(change: AuthAction, index: number): void;
  /** Returns the token for an authenticated user. `token` is the prefix plus the log index. */
  issue(user: string, token: string, revision: number): string | Promise<string>;
  /** Checks a signature, which {@link owner} needs first. Returns undefined if no check is needed. */
  verify?(token: string): Promise<void> | undefined;
  /** Returns null for an invalid or expired token. `revision` is the current auth revision. */
  owner(token: string, revision: number): TokenOwner | null;
  /** Returns the index of the log entry that created the token, or 0 if there is none. */
  indexOf(token: string): number;
}

/** Returns the token created by an `authenticate` command at `index`. */
export function tokenAt(prefix: string, index: number): string {
  return `${prefix}.${index}`;
}
