import type { CredentialsByRegistry, RegistryCredentials } from "@flotilla/client";
import { tryParseReference } from "@flotilla/image/reference";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { messageOf, NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { Sealer } from "../secrets/index.js";

/** The parts that stored logins depend on. */
export interface LoginsOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  /** Absent on a worker, which cannot read logins. */
  readonly sealer: Sealer | undefined;
  readonly log: Logger;
}

/** A container whose image is on this machine must start while the store is unavailable. */
const READ_MS = 2_000;

/** The cluster's registry logins. They are encrypted, and only managers can read them. */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #prefix: string;

  constructor(options: LoginsOptions) {
    this.#options = options;
    this.#prefix = `${options.keys.privatePrefix}registry-logins/`;
  }

  async put(registry: string, credentials: RegistryCredentials): Promise<void> {
    const { store, sealer } = this.#options;
    if (sealer === undefined) throw new NodeError("not-allowed", "a worker cannot store logins");
    const sealed = await sealer.seal(labelOf(registry), Buffer.from(JSON.stringify(credentials)));
    await store.put(this.#prefix + registry, sealed);
  }

  /** Throws `not-found` if there is no such login. */
  async delete(registry: string): Promise<void> {
    const { deleted } = await this.#options.store.delete(this.#prefix + registry);
    if (deleted === 0) throw new NodeError("not-found", `the cluster has no login for ${registry}`);
  }

  /** Returns the login for a reference's registry: the caller's if there is one, else the cluster's. */
  async for(
    reference: string | undefined,
    given: CredentialsByRegistry = {},
  ): Promise<CredentialsByRegistry> {
    const registry = tryParseReference(reference ?? "")?.registry;
    if (registry === undefined) return {};
    const own = Object.hasOwn(given, registry) ? given[registry] : undefined;
    return own === undefined ? this.#read(registry) : { [registry]: own };
  }

  /** Returns all logins that this machine can read. */
  all(): Promise<CredentialsByRegistry> {
    return this.#read(undefined);
  }

  async #read(only: string | undefined): Promise<CredentialsByRegistry> {
    const { store, sealer, log } = this.#options;
    if (sealer === undefined) return {};
    const logins = new Map<string, RegistryCredentials>();
    try {
      const signal = limited(new AbortController().signal, READ_MS);
      const prefix = only === undefined;
      const { kvs } = await store.range(this.#prefix + (only ?? ""), { prefix, signal });
      for (const { key, value } of kvs) {
        const registry = Buffer.from(key).toString().slice(this.#prefix.length);
        const plain = await sealer.unseal(labelOf(registry), value);
        logins.set(registry, JSON.parse(Buffer.from(plain).toString()));
      }
    } catch (error) {
      log.warn({ reason: messageOf(error) }, "cannot read the cluster's registry logins");
    }
    return Object.fromEntries(logins);
  }
}

function labelOf(registry: string): string {
  return `registry-login/${registry}`;
}
