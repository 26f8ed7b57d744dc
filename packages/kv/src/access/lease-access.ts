import type { LeaseId } from "@flotilla/kv-client";
import type { Backend } from "../server/backend.js";
import { keyBytes } from "../store/key-range.js";
import { allowUnmasked, denied, ownsKeys } from "./checks.js";
import type { AccessPolicy } from "./types.js";

/** How many recent grants are remembered. Older leases are listed only while they have keys. */
const GRANTS_MAX = 10_000;

/**
 * Decides which leases a limited caller may use. A lease belongs to the callers who may delete all
 * its keys. A lease without keys is protected by its random ID, so others never see it listed.
 */
export class LeaseAccess {
  readonly #backend: Backend;
  /** The reason of the policy that granted each lease through this member. */
  readonly #grants = new Map<LeaseId, string>();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Remembers a grant, so that its caller finds the lease listed before it has keys. */
  granted(policy: AccessPolicy, id: LeaseId): void {
    const [oldest] = this.#grants.keys();
    if (oldest !== undefined && this.#grants.size >= GRANTS_MAX) this.#grants.delete(oldest);
    this.#grants.set(id, policy.reason);
  }

  /**
   * Rejects unless the caller may renew the lease. If this member knows it as the caller's, the renewal
   * does not wait for the member to apply other writes.
   */
  async requireHolder(policy: AccessPolicy, id: LeaseId, signal?: AbortSignal): Promise<void> {
    const keys = this.#backend.store.leaseKeys(id);
    if (keys.size > 0 && ownsKeys(policy, keys)) return;
    await this.requireOwner(policy, id, signal);
  }

  /** Rejects unless the caller may revoke the lease. */
  async requireOwner(policy: AccessPolicy, id: LeaseId, signal?: AbortSignal): Promise<void> {
    // On a member that lags, another caller's lease could still look empty.
    await this.#backend.readBarrier(signal);
    if (!ownsKeys(policy, this.#backend.store.leaseKeys(id))) throw denied(policy);
  }

  /** Throws unless the caller may read all keys of the lease. */
  requireReader(policy: AccessPolicy, id: LeaseId): void {
    for (const key of this.#backend.store.leaseKeys(id)) allowUnmasked(policy, keyBytes(key));
  }

  /** Whether the lease appears in the caller's list of leases. */
  isListed(policy: AccessPolicy, id: LeaseId): boolean {
    const keys = this.#backend.store.leaseKeys(id);
    return keys.size === 0 ? this.#grants.get(id) === policy.reason : ownsKeys(policy, keys);
  }
}
