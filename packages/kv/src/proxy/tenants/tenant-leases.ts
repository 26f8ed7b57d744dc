import type { KeyValue, LeaseId } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";

const KNOWN_MAX = 4_096;

/**
 * Records which leases a tenant owns. Each has a key below `prefix` that is attached to it, so every
 * proxy sees the same owner, the record expires with the lease, and a quota of keys limits leases too.
 */
export class TenantLeases {
  readonly #kv: KeyValue;
  readonly #prefix: string;
  /** The store chooses IDs at random, so an ID never changes its owner. */
  readonly #known = new Set<LeaseId>();

  constructor(kv: KeyValue, prefix: string) {
    this.#kv = kv;
    this.#prefix = prefix;
  }

  /** Records a new lease. If that fails, the lease is revoked. */
  async add(id: LeaseId): Promise<void> {
    try {
      await this.#kv.put(`${this.#prefix}${id}`, "", { lease: id });
    } catch (error) {
      await this.#kv.leaseRevoke(id).catch(() => undefined);
      throw error;
    }
    this.#remember(id);
  }

  async owns(id: LeaseId): Promise<boolean> {
    if (this.#known.has(id)) return true;
    if ((await this.#kv.get(`${this.#prefix}${id}`)) === null) return false;
    this.#remember(id);
    return true;
  }

  /** Rejects with `lease-not-found` for another's lease, as for one that does not exist. */
  async require(id: LeaseId): Promise<void> {
    if (!(await this.owns(id))) throw new KvError("lease-not-found");
  }

  /** Resolves to the renewed TTL in seconds. As in etcd, that of an unknown lease is 0. */
  async keepAlive(id: LeaseId): Promise<number> {
    try {
      await this.require(id);
      return await this.#kv.leaseKeepAlive(id);
    } catch (error) {
      if (KvError.is(error) && error.code === "lease-not-found") return 0;
      throw error;
    }
  }

  async list(): Promise<LeaseId[]> {
    const { kvs } = await this.#kv.range(this.#prefix, { prefix: true });
    return kvs.map(({ lease }) => lease);
  }

  #remember(id: LeaseId): void {
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.add(id);
  }
}
