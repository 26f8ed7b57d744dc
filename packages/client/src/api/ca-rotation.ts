import type { ClientCertificateInfo } from "./membership.js";
import type { RotationBlocker } from "./secrets.js";

/**
 * The response header of a cluster whose CA is being rotated or has been. Its value is the new CA's
 * generation, followed by ` only` once the old CA is retired.
 */
export const CA_HEADER = "flotilla-ca";

/** The text that a client signs (ECDSA with SHA-256) to prove that it has a certificate's key. */
export const RENEWAL_STATEMENT = "flotilla context renewal";

/** Returns the generation of a built-in CA from its name, as `X509Certificate.subject` prints it. */
export function caGeneration(name: string): number {
  return Number(/^OU=CA (\d+)$/m.exec(name)?.[1] ?? 1);
}

/** The state of the last rotation of the CA. */
export interface CaRotation {
  /**
   * `trust`: machines add the new CA. `contexts`: clients renew their certificates. `issue`: machines
   * renew theirs. `retire`: machines drop the old CA. `none`: there has been no rotation.
   */
  readonly phase: "none" | "trust" | "contexts" | "issue" | "retire" | "done";
  /** The generation of the new CA. A cluster's first CA has 1. */
  readonly generation?: number;
  /** Milliseconds since the epoch. */
  readonly startedAt?: number;
  /** The machines that delay this phase. */
  readonly waitingFor: readonly RotationBlocker[];
  /** The machines that have missed a finished rotation. They catch up when they return. */
  readonly behind: readonly string[];
  /** The certificates of an earlier CA that have not been renewed or revoked. */
  readonly contexts: readonly ClientCertificateInfo[];
}

/** A request to start or continue a rotation of the CA. */
export interface PostCaRotation {
  /** Leaves the phase `contexts` although machines are down or contexts have not been renewed. */
  readonly force?: boolean;
  /** Never starts a new rotation. */
  readonly resume?: boolean;
}

/** A request for the cluster's CAs, and for a certificate from the newest. */
export interface PostContextRenewal {
  /** A certificate's public key (SPKI, PEM), and its signature of the renewal statement in base64. */
  readonly proof?: { readonly publicKey: string; readonly signature: string };
}

/** The files of a renewed context. */
export interface RenewedContext {
  /** The CAs to trust, newest first, PEM. */
  readonly ca: string;
  /** PEM. It keeps the name, role, project and expiry. Absent without a proof or a rotation. */
  readonly certificate?: string;
}

/** Routes that replace the CA of a cluster from `flotillad init`. */
export interface CaRotationRoutes {
  /** Returns the state of the last rotation of the CA. */
  "GET /flotilla/v1/ca/rotation": { role: "admin"; gives: CaRotation };
  /**
   * Starts a rotation, or ends its phase `contexts`; the managers end the other phases. The first
   * request after a rotation only returns its result, so that a repeated request starts no other.
   * Returns 409 if a running machine cannot follow.
   */
  "POST /flotilla/v1/ca/rotation": { role: "admin"; takes: PostCaRotation; gives: CaRotation };
  /** Renews a context. After the phase `contexts`, only an admin can renew one for the first time. */
  "POST /flotilla/v1/ca/renewal": {
    role: "read";
    takes: PostContextRenewal;
    gives: RenewedContext;
  };
}
