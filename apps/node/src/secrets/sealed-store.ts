import type { KeyValue } from "@flotilla/kv";
import type { RegistryKeys } from "../state/keys.js";
import type { Sealer } from "./key-ring.js";

/** The store, its keys and the cluster key. */
export interface SealedStoreOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly sealer: Sealer;
}

/** Encrypted values that only managers read, such as registry logins. Units cannot refer to them. */
export class SealedStore {
  readonly #options: SealedStoreOptions;

  constructor(options: SealedStoreOptions) {
    this.#options = options;
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    const { store, sealer } = this.#options;
    await store.put(this.#key(name), await sealer.seal(name, value));
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const { store, sealer } = this.#options;
    const found = await store.get(this.#key(name));
    return found === null ? undefined : await sealer.unseal(name, found.value);
  }

  async delete(name: string): Promise<void> {
    await this.#options.store.delete(this.#key(name));
  }

  #key(name: string): string {
    return `${this.#options.keys.privatePrefix}sealed/${name}`;
  }
}
