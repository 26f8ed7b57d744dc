import type { StatusName } from "@flotilla/kv-client";

/** One client request: its user, source, keys, time and outcome. It never contains values. */
export interface AuditEntry {
  /** Completion time in ISO 8601. */
  readonly time: string;
  /** Empty for an unauthenticated client. */
  readonly user: string;
  /** `host:port`; empty for a Unix socket. */
  readonly from: string;
  /** For example, `KV.Put`. */
  readonly method: string;
  /** Present if the request names keys. */
  readonly keys?: readonly AuditedKeys[];
  /** For other requests: their fields, without secrets. */
  readonly request?: Readonly<Record<string, unknown>>;
  readonly outcome: StatusName | "OK";
  /** The error message, if the request failed. */
  readonly error?: string;
}

/** Keys as UTF-8 text, with `\xNN` escapes if they are not valid UTF-8. */
export interface AuditedKeys {
  readonly key: string;
  /** As in etcd's requests. Absent for a single key. */
  readonly rangeEnd?: string;
}

/** Selects the audited requests and the destination. */
export interface AuditOptions {
  /** A JSON Lines file, or a callback. The callback must be fast and must not throw. */
  readonly to: AuditFileOptions | ((entry: AuditEntry) => void);
  /**
   * "changes" (the default) records logins and changes to keys, leases, users and members. "all"
   * also records ranges and watches.
   */
  readonly level?: "changes" | "all";
  /** Records only requests for keys under these prefixes, and requests without keys. */
  readonly prefixes?: readonly string[];
}

/** A rotated file. When full, it becomes `FILE.1`, that becomes `FILE.2`, and so on. */
export interface AuditFileOptions {
  readonly file: string;
  /** 64 MiB by default. */
  readonly maxBytes?: number;
  /** Number of rotated files to keep; 4 by default. */
  readonly keep?: number;
}
