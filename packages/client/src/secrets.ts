import type { KeyRotation, PutSecretResult, RemoveSecretQuery, SecretInfo } from "./api/secrets.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Secrets cannot be read back; config files can. Otherwise they behave alike. */
export type SecretKind = "secret" | "config";

/** A write may wait for the cluster key to reach a second manager. */
const WRITE_MS = 30_000;

/** Calls for secrets and config files. */
export class SecretClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Lists the secrets or config files by name. */
  list(kind: SecretKind, options: CallOptions = {}): Promise<SecretInfo[]> {
    return call(this.connection, `GET /flotilla/v1/${kind}s`, options);
  }

  /** Creates or changes one. A string is stored as UTF-8. A change rolls the units that use it. */
  set(
    kind: SecretKind,
    name: string,
    value: Uint8Array | string,
    options: CallOptions = {},
  ): Promise<PutSecretResult> {
    return call(this.connection, `PUT /flotilla/v1/${kind}s/:name`, {
      ...options,
      parameters: { name },
      body: { value: Buffer.from(value).toString("base64") },
      timeoutMs: WRITE_MS,
    });
  }

  /** Removes one. Rejects if it is in use. */
  async remove(
    kind: SecretKind,
    name: string,
    { force, ...options }: RemoveSecretQuery & CallOptions = {},
  ): Promise<void> {
    const input = { ...options, parameters: { name }, query: { force } };
    await call(this.connection, `DELETE /flotilla/v1/${kind}s/:name`, input);
  }

  /** Returns the current content of a config file. */
  async readConfig(name: string, options: CallOptions = {}): Promise<Uint8Array> {
    const input = { ...options, parameters: { name } };
    const { value } = await call(this.connection, "GET /flotilla/v1/configs/:name", input);
    return Buffer.from(value, "base64");
  }

  /** Returns the cluster key as text. */
  async exportKey(options: CallOptions = {}): Promise<string> {
    const input = { ...options, timeoutMs: WRITE_MS };
    return (await call(this.connection, "GET /flotilla/v1/secret-key", input)).key;
  }

  /** Gives an exported key to a restored cluster. */
  async importKey(key: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, body: { key }, timeoutMs: WRITE_MS };
    await call(this.connection, "PUT /flotilla/v1/secret-key", input);
  }

  /** Starts to replace the cluster key, unless that is in progress. The managers finish it. */
  rotateKey(options: CallOptions = {}): Promise<KeyRotation> {
    const input = { ...options, timeoutMs: WRITE_MS };
    return call(this.connection, "POST /flotilla/v1/secret-key/rotation", input);
  }

  /** Returns the state of the cluster key's rotation. */
  keyRotation(options: CallOptions = {}): Promise<KeyRotation> {
    return call(this.connection, "GET /flotilla/v1/secret-key/rotation", options);
  }

  /** Abandons a key that no manager has. Every secret and config file must be set again. */
  async resetKey(options: CallOptions = {}): Promise<void> {
    await call(this.connection, "DELETE /flotilla/v1/secret-key", options);
  }
}
