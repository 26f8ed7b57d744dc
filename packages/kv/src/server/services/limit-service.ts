import type { LimitChange, PrefixUsage } from "@flotilla/kv-client";
import { checkLimits } from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";
import type { RequestOptions } from "./kv-service.js";

/** Limits by prefix, free of any RPC library. Methods reject with KvError. */
export class LimitService {
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Replaces a prefix's limits. If no limit is set, they are removed. */
  async set(change: LimitChange, options?: RequestOptions): Promise<void> {
    checkLimits(change.limits);
    this.#backend.checkNotLearner();
    await this.#backend.proposeFor({ type: "limit", change }, options);
  }

  /** Lists the limits and usage, sorted by prefix. */
  async list(options?: RequestOptions): Promise<readonly PrefixUsage[]> {
    this.#backend.checkNotLearner();
    await this.#backend.guard.checkAdmin(options?.caller);
    await this.#backend.readBarrier(options?.signal);
    return this.#backend.store.limitUsages();
  }
}
