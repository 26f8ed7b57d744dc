import { servicePrefix } from "@flotilla/discovery";
import { type KeyValue, KvError } from "@flotilla/kv";
import { withPrefix } from "@flotilla/kv/client";
import { overriding } from "./observed-store.js";

/** The root of all discovery records, as in SkyDNS. */
export const DISCOVERY_ROOT = "/skydns/";

/** Identifies a cluster in a store that it may share. */
export interface DiscoverySpaceOptions {
  /** The cluster's key prefix, ending in a slash. */
  readonly prefix: string;
  readonly domain: string;
}

/**
 * Keeps the discovery records of clusters apart that share an etcd and a domain. The first cluster uses
 * /skydns, where CoreDNS expects them. A later one uses `PREFIX.discovery/skydns`. Each cluster chooses once.
 */
export class DiscoverySpace {
  /** Redirects keys below /skydns to the cluster's space. Transactions are not redirected. */
  readonly store: KeyValue;
  /** The prefix before /skydns: "" for the shared space. Undefined until {@link choose} resolves. */
  root: string | undefined;
  readonly #inner: KeyValue;
  readonly #options: DiscoverySpaceOptions;

  constructor(store: KeyValue, options: DiscoverySpaceOptions) {
    this.#inner = store;
    this.#options = options;
    const isDiscovery = (key: unknown): boolean =>
      typeof key === "string" && key.startsWith(DISCOVERY_ROOT);
    const route = (key: unknown): KeyValue => (isDiscovery(key) ? this.#space() : store);
    this.store = overriding(store, {
      range: async (key, ...rest) => route(key).range(key, ...rest),
      get: async (key, ...rest) => route(key).get(key, ...rest),
      put: async (key, ...rest) => route(key).put(key, ...rest),
      delete: async (key, ...rest) => route(key).delete(key, ...rest),
      // DNS lists the records again after a reconnect, because the etcd may have been restored.
      watch: (key, watch) =>
        route(key).watch(key, { ...watch, ...(isDiscovery(key) && { resume: false }) }),
    });
  }

  /** Reads the cluster's choice, or makes it. Call it before the cluster's ID is written. */
  async choose(signal: AbortSignal): Promise<void> {
    const key = `${this.#options.prefix}discovery-root`;
    const known = await this.#inner.get(key, { signal });
    this.root = known
      ? text(known.value)
      : await this.#putFirst(key, await this.#propose(signal), signal);
  }

  async #propose(signal: AbortSignal): Promise<string> {
    const { prefix, domain } = this.#options;
    const store = this.#inner;
    // Read before the cluster's ID: if one of these machines is this cluster's, the ID exists by then.
    const names = await store
      .range(servicePrefix("machines", domain), { prefix: true, limit: 1, signal })
      .catch(unlessDenied);
    const isNew = (await store.get(`${prefix}cluster`, { signal })) === null;
    const own = `${prefix.slice(0, -1)}.discovery`;
    // A cluster of the first release registers its machines, but claims no domain.
    if (isNew && names !== undefined && names.kvs.length > 0) return own;
    const claim = JSON.stringify({ text: prefix });
    const ownerKey = `${DISCOVERY_ROOT}_flotilla/owners/${domain.toLowerCase()}`;
    const owner = await this.#putFirst(ownerKey, claim, signal).catch(unlessDenied);
    // An existing cluster's records stay in /skydns. Doctor reports if that is shared.
    return isNew && owner !== undefined && owner !== claim ? own : "";
  }

  /** Writes the key unless it exists, and returns its value. */
  async #putFirst(name: string, value: string, signal: AbortSignal): Promise<string> {
    const key = Buffer.from(name);
    const { responses } = await this.#inner.txn(
      {
        compare: [{ key, target: "create", result: "equal", revision: 0 }],
        success: [{ type: "put", request: { key, value: Buffer.from(value) } }],
        failure: [{ type: "range", request: { key } }],
      },
      { signal },
    );
    const [found] = responses[0]?.type === "range" ? responses[0].result.kvs : [];
    return found === undefined ? value : text(found.value);
  }

  #space(): KeyValue {
    if (this.root === undefined) throw new KvError("unavailable", "the store has not answered yet");
    return this.root === "" ? this.#inner : withPrefix(this.#inner, this.root);
  }
}

/** A user without access to /skydns can still run units. Doctor reports the refused registrations. */
function unlessDenied(error: unknown): undefined {
  if (KvError.is(error) && error.code === "permission-denied") return undefined;
  throw error;
}

function text(value: Uint8Array): string {
  return Buffer.from(value).toString("utf8");
}
