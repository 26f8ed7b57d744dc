import type { NewToken } from "./tokens.js";
import type { Warning } from "./warnings.js";

/** Where other devices reach the dashboard. */
export interface DashboardInfo {
  /** Its host name, with the port of the user's own proxy unless that is 443. Absent unless an admin has exposed it. */
  readonly host?: string;
  /**
   * The address of its page: under `host`, or else on the API port of the machine that answers.
   * Absent if that port is on loopback or has no TLS.
   */
  readonly url?: string;
  /** The reason why `host` is not served now. Links to it do not work meanwhile. */
  readonly problem?: string;
}

/**
 * A request to serve the dashboard through ingress, or through the user's own proxy. If it has neither `tls`
 * nor `via`, both keep their values.
 */
export interface PutDashboard {
  /** A host name that no other route uses. With `via`, it may end in `:PORT`. */
  readonly host: string;
  /** The source of its certificate, as for other routes. Default: `auto`. */
  readonly tls?: "auto" | "acme" | "internal";
  /**
   * The user's own proxy, which serves `host` over HTTPS instead of ingress: `PROJECT/SERVICE`, a unit,
   * or `external` for one that Flotilla does not run. It excludes `tls`, which returns to ingress.
   */
  readonly via?: string;
}

/** The result of exposing the dashboard. */
export interface PutDashboardResult {
  readonly host: string;
  readonly warnings: readonly Warning[];
  /** With `via`: the URL to which that proxy must forward. */
  readonly upstream?: string;
  /** For an `upstream` with TLS: the file on its machine with the CA of its certificate. */
  readonly caFile?: string;
}

/** A link that logs in to the dashboard once. */
export interface LoginLink {
  /** Its ID among the tokens, by which it can be revoked until it is used. */
  readonly id: string;
  /** The secret. It is returned only once, and is valid only for creating a login. */
  readonly code: string;
  /** The dashboard's `url`, with the code in its fragment. Absent if the dashboard has none. */
  readonly url?: string;
  /** Milliseconds since the epoch. */
  readonly expiresAt: number;
}

/** Routes for access to the dashboard. */
export interface DashboardRoutes {
  /** Returns the address at which other devices reach the dashboard. */
  "GET /flotilla/v1/dashboard": { role: "read"; gives: DashboardInfo };
  /**
   * Serves the dashboard and this API through ingress or the user's own proxy, in place of any earlier host
   * name. A change of name revokes all links and logins. It is refused if no machine has the ports for ingress free.
   */
  "PUT /flotilla/v1/dashboard": { role: "admin"; takes: PutDashboard; gives: PutDashboardResult };
  /** Removes the dashboard's host name, if it has one, and then also revokes all links and logins. */
  "DELETE /flotilla/v1/dashboard": { role: "admin"; gives: null };
  /** Creates a link that works once within ten minutes, and gives the caller's role and project. */
  "POST /flotilla/v1/login-links": { role: "read"; gives: LoginLink };
  /**
   * Exchanges a link's code, which is sent as the bearer token, for a login. That is a token which
   * ends after 90 days, or earlier with the credential that made the link.
   */
  "POST /flotilla/v1/logins": { role: "none"; gives: NewToken };
  /**
   * For the dashboard's page, if its browser has cleared its storage: returns the login of which a cookie
   * has a copy. `token` is absent if there is none.
   */
  "GET /flotilla/v1/logins/current": { role: "none"; gives: { readonly token?: string } };
  /** Revokes the login that sends the request; 404 for any other credential. */
  "DELETE /flotilla/v1/logins/current": { role: "read"; gives: null };
}
