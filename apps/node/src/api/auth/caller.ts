import type { Role } from "@flotilla/client";
import type { CertificateClaim, MachineRole } from "../../state/membership/identity.js";

/** The authenticated sender of an API request. */
export interface Caller {
  /** `local` is the unix socket. `anonymous` occurs only on routes that need no role. */
  readonly kind: "anonymous" | "local" | "user" | "machine";
  /** The current role: `admin` on the unix socket, absent for anonymous callers. */
  readonly role?: Role | MachineRole;
  /** Names the caller in errors and logs, such as `token "ci"`. */
  readonly name: string;
  /** Present only if the caller proved it with a certificate from the built-in CA. */
  readonly machineId?: string;
  /** Present if the caller is limited to this project. Its role is then `read` or `deploy`. */
  readonly project?: string;
  /** Present for a user who has presented a token or a certificate. */
  readonly credential?: Credential;
}

/** Identifies a user's token or certificate, so that its revocation can be detected later. */
interface Credential {
  /** The token's ID. */
  readonly token?: string;
  readonly certificate?: Pick<CertificateClaim, "name" | "keyFingerprint" | "generation">;
  /** Milliseconds since the epoch. */
  readonly expiresAt?: number;
}

/** The caller of a route that needs no role. */
export const ANONYMOUS: Caller = { kind: "anonymous", name: "an anonymous caller" };

/** The caller on the unix socket, which only root and the daemon's user can open. */
export const LOCAL_CALLER: Caller = { kind: "local", role: "admin", name: "the unix socket" };
