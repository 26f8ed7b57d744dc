/**
 * How a request ended. `started` means that it was still running, or that its machine stopped before it
 * ended. `interrupted` means that the connection closed first, so a change may have been applied.
 */
export type AuditOutcome = "ok" | "failed" | "refused" | "started" | "interrupted";

/** A request in the audit trail. */
export interface AuditEntry {
  readonly id: string;
  /** When the request arrived, in milliseconds since the epoch. */
  readonly time: number;
  /** Such as `token "ci"`, `certificate "alice"`, `the unix socket` or `anonymous`. */
  readonly caller: string;
  /** The caller's IP address. Absent on the unix socket. */
  readonly address?: string;
  /** The name of the machine that answered. */
  readonly machine: string;
  /** The project that the caller is limited to, or else the one that owns the target. */
  readonly project?: string;
  /** A short name for the route, such as `exec` or `secrets set`. */
  readonly action: string;
  /** Such as `PUT /flotilla/v1/units/:name`. Absent in entries that summarize others. */
  readonly route?: string;
  /** The name of the unit, volume, image or other object. Empty if the route has none. */
  readonly target: string;
  /** Selected options, such as `role=deploy` or `program=sh`. Never arguments or variables. */
  readonly details?: string;
  readonly outcome: AuditOutcome;
  /** The error's code, if the request failed or was refused. */
  readonly error?: string;
  /** The number of requests, if the entry stands for more than one. */
  readonly count?: number;
}

/** Selects entries of the audit trail. */
export interface AuditQuery {
  readonly project?: string;
  /** The name of a token or certificate, or an entry's whole `caller`. */
  readonly caller?: string;
  /** The earliest time, in milliseconds since the epoch. */
  readonly since?: number;
  /** The latest time, in milliseconds since the epoch. */
  readonly until?: number;
  /** The number of most recent entries. Default: 100. */
  readonly limit?: number;
}

/** Routes of the audit trail. */
export interface AuditRoutes {
  /**
   * Lists entries of the audit trail, oldest first. An admin sees all, a caller that is limited to a project
   * sees that project's, and other callers see those of all projects.
   */
  "GET /flotilla/v1/audit": { role: "read"; query: AuditQuery; gives: AuditEntry[] };
}
