/** A signed release of Flotilla that was published to the cluster. */
export interface ReleaseInfo {
  readonly id: string;
  readonly version: string;
  /** As OCI names it: `amd64`, `arm64`. */
  readonly architecture: string;
  /** The payload's size in bytes. */
  readonly size: number;
  /** The ID of the key that signed it. */
  readonly key: string;
  /** Milliseconds since the epoch. */
  readonly publishedAt: number;
}

/** The machines that an update selects, and its pace. */
export interface UpdatePolicy {
  /** Selects machines by their metadata `update-channel`. Default: `stable`, as for machines without it. */
  readonly channel?: string;
  /** Metadata that a machine must have. */
  readonly selector?: Readonly<Record<string, string>>;
  /** A metadata key. All machines with one value finish before those with the next value begin. Empty: none. */
  readonly groupBy?: string;
  /** The number of machines that must succeed before any other begins. Default: 1. */
  readonly canaries?: number;
  /** The maximum number of machines that update at once. Default: 1. */
  readonly concurrency?: number;
  /** Periods in which a machine may begin, as `[DAY ]HH:MM-HH:MM` in UTC. Default: always. */
  readonly windows?: readonly string[];
  /** The time in which a new release must rejoin the cluster, in milliseconds. Default: 30,000. */
  readonly rejoinMs?: number;
  /** The time for which the machine and its units must then be healthy, in milliseconds. Default: 10,000. */
  readonly healthyMs?: number;
  /** The longest time for one machine, in milliseconds. Default: 600,000. */
  readonly timeoutMs?: number;
}

/** A request to update the cluster to a published version. */
export interface PostUpdate extends UpdatePolicy {
  readonly version: string;
  readonly allowDowngrade?: boolean;
}

/** A request to continue a paused or failed update. */
export interface PostResume {
  /** Leaves out the machines on which the release was rolled back. */
  readonly skipFailed?: boolean;
}

/** A machine's part in the latest update. */
export interface MachineUpdate {
  readonly id: string;
  readonly name: string;
  /** The version that was last marked good. Empty if it is unknown. */
  readonly version: string;
  /** `idle` means that no update has selected the machine. */
  readonly state:
    | "idle"
    | "waiting"
    | "downloading"
    | "installing"
    | "restarting"
    | "verifying"
    | "done"
    | "failed"
    | "skipped"
    | "down";
  readonly reason?: string;
  /** If the update has failed on the machine: whether it has rolled the release back, and so will not retry it. */
  readonly isRolledBack?: boolean;
}

/** The latest update. */
export interface UpdateInfo {
  /** The version that is installed, or undone if `isRollback`. */
  readonly version: string;
  readonly isRollback: boolean;
  /** A `done` update still applies to machines that return or join. */
  readonly phase: "running" | "paused" | "failed" | "done";
  /** The cause of a failure or of a wait, or "". */
  readonly reason: string;
  /** Milliseconds since the epoch. */
  readonly startedAt: number;
  readonly policy: UpdatePolicy;
}

/** A server that a channel takes its releases from. */
export type UpdateSource =
  | { readonly type: "oci"; readonly reference: string }
  | { readonly type: "omaha"; readonly url: string; readonly appId: string };

/**
 * A request to follow a server, or to change how. A setting that is left out keeps its value, also in `policy`.
 * The name of the channel replaces the policy's.
 */
export interface PutUpdateChannel {
  readonly source: UpdateSource;
  /** The time between two checks, in milliseconds. Default: one hour. */
  readonly intervalMs?: number;
  readonly policy?: UpdatePolicy;
}

/** A channel that follows a server. */
export interface UpdateChannel extends PutUpdateChannel {
  readonly name: string;
  /** The reason why the last check failed. */
  readonly error?: string;
}

/** Everything about the cluster's updates. */
export interface UpdateStatus {
  readonly update?: UpdateInfo;
  readonly machines: readonly MachineUpdate[];
  /** Newest first. */
  readonly releases: readonly ReleaseInfo[];
  /** The IDs of the trusted keys. */
  readonly keys: readonly string[];
  readonly channels: readonly UpdateChannel[];
  /** The newest stored format that the cluster may write. */
  readonly format: number;
}

/** The last line of the answer to an upload. Empty lines before it are keepalives. */
export type PublishEvent =
  | { readonly type: "done"; readonly result: ReleaseInfo }
  | { readonly type: "error"; readonly error: { readonly code: string; readonly message: string } };

/** The routes for updates of Flotilla itself. A request that the state forbids fails with `update-conflict`. */
export interface UpdateRoutes {
  /** Returns the latest update, the machines' progress, and the releases, keys and channels. */
  "GET /flotilla/v1/updates": { role: "read"; gives: UpdateStatus };
  /** Trusts an Ed25519 public key, in PEM, to sign releases. */
  "POST /flotilla/v1/updates/keys": {
    role: "admin";
    takes: { readonly pem: string };
    gives: { readonly id: string };
  };
  /** Stops trusting a key. Releases that it has signed can no longer be installed. */
  "DELETE /flotilla/v1/updates/keys/:id": { role: "admin"; gives: null };
  /** Verifies and stores the body, a signed release file. */
  "POST /flotilla/v1/updates/releases": {
    role: "admin";
    upload: "application/octet-stream";
    gives: PublishEvent;
    stream: "application/x-ndjson";
  };
  /** Starts to update the machines to a published version. */
  "POST /flotilla/v1/updates/start": { role: "admin"; takes: PostUpdate; gives: UpdateStatus };
  /** Lets no further machine begin. */
  "POST /flotilla/v1/updates/pause": { role: "admin"; gives: UpdateStatus };
  /** Continues a paused or failed update. */
  "POST /flotilla/v1/updates/resume": { role: "admin"; takes: PostResume; gives: UpdateStatus };
  /**
   * Returns the machines of the latest update to the releases that they had before it. It is refused if
   * one of those lacks a capability in use. Without `force`, it is also refused if that is not known.
   */
  "POST /flotilla/v1/updates/rollback": {
    role: "admin";
    query: { force?: boolean };
    gives: UpdateStatus;
  };
  /** Makes a channel follow a server. Each new release there starts an update. */
  "PUT /flotilla/v1/updates/channels/:name": {
    role: "admin";
    takes: PutUpdateChannel;
    gives: null;
  };
  /** Stops following. */
  "DELETE /flotilla/v1/updates/channels/:name": { role: "admin"; gives: null };
}
