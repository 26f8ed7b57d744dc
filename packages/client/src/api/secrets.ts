/** A secret or config file, without its value. */
export interface SecretInfo {
  readonly name: string;
  /** Starts at 1 and increases with each change of the value. */
  readonly version: number;
  /** In bytes. Only config files report it. */
  readonly size?: number;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  readonly updatedAt: number;
  /** The units and templates that use it. */
  readonly units: readonly string[];
  /** Those of `units` that still have an earlier version. */
  readonly outdated: readonly string[];
  /** Present if a kept revision of a project needs it. */
  readonly retained?: true;
}

/** The value of a secret or config file. */
export interface SecretValue {
  /** Base64 of at most 500 KiB. */
  readonly value: string;
}

/** The result of setting a secret or config file. */
export interface PutSecretResult extends SecretInfo {
  /** False if it already had this value; no unit is restarted then. */
  readonly changed: boolean;
  /** The units of `outdated` that keep their version, because their project's grant was revoked. */
  readonly withheld?: readonly string[];
}

/** Options for removing a secret or config file. */
export interface RemoveSecretQuery {
  /** Remove it even if a rollback would need it. One that a unit uses is never removed. */
  readonly force?: boolean;
}

/** The key that encrypts the cluster's secrets. */
export interface SecretKey {
  /** The content of a manager's `secrets.key` file, and a further line for each retired key. */
  readonly key: string;
}

/** A machine that a rotation waits for. */
export interface RotationBlocker {
  readonly name: string;
  /** `pending`: it is running and has not finished the step. `too-old`: its release cannot. */
  readonly reason: "pending" | "down" | "too-old";
}

/** The state of the last rotation of the cluster key. */
export interface KeyRotation {
  /** The ID of the key that encrypts new values. Absent before its first use. */
  readonly key?: string;
  /** The managers first fetch the new key. Then all values are encrypted again. */
  readonly phase: "distribute" | "reencrypt" | "done";
  readonly waitingFor: readonly RotationBlocker[];
  /** The managers that are down. They fetch the new key when they return. */
  readonly down: readonly string[];
  /** Up to 20 stored values that could not be decrypted, and were left as they are. */
  readonly unreadable: readonly string[];
}

/** Routes for secrets and config files. */
export interface SecretRoutes {
  /** Lists the secrets by name, without their values. */
  "GET /flotilla/v1/secrets": { role: "read"; gives: SecretInfo[] };
  /** Creates or changes a secret. A change rolls the units that use it. */
  "PUT /flotilla/v1/secrets/:name": { role: "deploy"; takes: SecretValue; gives: PutSecretResult };
  /** Removes a secret; 409 if it is in use. */
  "DELETE /flotilla/v1/secrets/:name": { role: "deploy"; query: RemoveSecretQuery; gives: null };
  /** Lists the config files by name, without their content. */
  "GET /flotilla/v1/configs": { role: "read"; gives: SecretInfo[] };
  /** Returns the current content of a config file. */
  "GET /flotilla/v1/configs/:name": { role: "deploy"; gives: SecretValue };
  /** Creates or changes a config file. A change rolls the units that use it. */
  "PUT /flotilla/v1/configs/:name": { role: "deploy"; takes: SecretValue; gives: PutSecretResult };
  /** Removes a config file; 409 if it is in use. */
  "DELETE /flotilla/v1/configs/:name": { role: "deploy"; query: RemoveSecretQuery; gives: null };
  /** Exports the cluster key, which a restore needs in addition to the backup. */
  "GET /flotilla/v1/secret-key": { role: "admin"; gives: SecretKey };
  /** Imports the cluster key after a restore. */
  "PUT /flotilla/v1/secret-key": { role: "admin"; takes: SecretKey; gives: null };
  /** Returns the state of the cluster key's rotation. */
  "GET /flotilla/v1/secret-key/rotation": { role: "admin"; gives: KeyRotation };
  /** Starts to replace the cluster key, unless that is in progress. */
  "POST /flotilla/v1/secret-key/rotation": { role: "admin"; gives: KeyRotation };
  /** Abandons a lost cluster key; 409 if a manager has it. Every secret must be set again. */
  "DELETE /flotilla/v1/secret-key": { role: "admin"; gives: null };
}
