import type { CredentialsByRegistry, RegistryCredentials } from "@flotilla/client";
import { tryParseReference } from "@flotilla/image/reference";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Sealer } from "../secrets/index.js";
import type { RegistryAccess } from "./jobs.js";

/** The parts that stored logins depend on. */
export interface LoginsOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  /** Absent on a worker, which cannot read logins. */
  readonly sealer: Sealer | undefined;
  readonly log: Logger;
}

/** A container whose image is on this machine must start while the store is unavailable. */
const READ_MS = 2_000;

/** The cluster's registry logins and CAs. Logins are encrypted, and only managers can read them. */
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
    const key = this.#prefix + registry;
    await store.put(key, await sealer.seal(key, Buffer.from(JSON.stringify(credentials))));
  }

  /** Replaces a registry's CA. */
  async putCa(registry: string, certificates: string): Promise<void> {
    const { store, keys, view } = this.#options;
    const record = encodeRecord("registryCa", { certificates });
    await view.reaches((await store.put(keys.of("registryCa", registry), record)).revision);
  }

  /** Removes a registry's login and CA. Throws `not-found` if it has neither. */
  async delete(registry: string): Promise<void> {
    const { store, keys, view } = this.#options;
    const login = await store.delete(this.#prefix + registry);
    const ca = await store.delete(keys.of("registryCa", registry));
    if (ca.deleted > 0) return view.reaches(ca.revision);
    if (login.deleted > 0) return;
    throw new NodeError("not-found", `Flotilla has no login for ${registry}`);
  }

  /** Returns the caller's and the cluster's login for a reference's registry. */
  async for(
    reference: string | undefined,
    given: CredentialsByRegistry = {},
  ): Promise<RegistryAccess> {
    const registry = tryParseReference(reference ?? "")?.registry;
    if (registry === undefined) return { logins: [], cas: {} };
    const own = Object.fromEntries(Object.entries(given).filter(([host]) => host === registry));
    return { logins: [own, await this.#read(registry)], cas: this.cas() };
  }

  /** Returns the caller's logins, and all of the cluster's that this machine can read. */
  async all(given: CredentialsByRegistry = {}): Promise<RegistryAccess> {
    return { logins: [given, await this.#read(undefined)], cas: this.cas() };
  }

  /** Returns the CAs of all registries, because a mirror may need one too. */
  cas(): RegistryAccess["cas"] {
    const records = [...this.#options.view.records.registryCa];
    return Object.fromEntries(records.map(([host, { value }]) => [host, value.certificates]));
  }

  async #read(only: string | undefined): Promise<CredentialsByRegistry> {
    const { store, view, sealer, log } = this.#options;
    if (sealer === undefined) return {};
    const logins = new Map<string, RegistryCredentials>();
    const task = backgroundTask(log, "read the cluster's registry logins");
    try {
      const signal = limited(new AbortController().signal, READ_MS);
      const prefix = only === undefined;
      const options = { prefix, signal, serializable: view.isSaved };
      const { kvs } = await store.range(this.#prefix + (only ?? ""), options);
      for (const { key, value } of kvs) {
        const registry = Buffer.from(key).toString().slice(this.#prefix.length);
        const plain = await sealer.unseal(this.#prefix + registry, value);
        logins.set(registry, JSON.parse(Buffer.from(plain).toString()));
      }
      task.succeeded();
    } catch (error) {
      task.failed(error);
    }
    return Object.fromEntries(logins);
  }
}
