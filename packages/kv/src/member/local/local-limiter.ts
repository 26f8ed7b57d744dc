import type {
  BytesLike,
  CallOptions,
  PrefixLimiter,
  PrefixLimits,
  PrefixUsage,
} from "@flotilla/kv-client";
import { toBytes } from "@flotilla/kv-client/internal";
import type { LimitService } from "../../server/services/limit-service.js";

/** Manages prefix limits in process. */
export class LocalLimiter implements PrefixLimiter {
  readonly #service: LimitService;

  constructor(service: LimitService) {
    this.#service = service;
  }

  async set(prefix: BytesLike, limits: PrefixLimits, options?: CallOptions): Promise<void> {
    await this.#service.set({ prefix: toBytes(prefix), limits }, { signal: options?.signal });
  }

  async remove(prefix: BytesLike, options?: CallOptions): Promise<void> {
    await this.set(prefix, {}, options);
  }

  async list(options?: CallOptions): Promise<readonly PrefixUsage[]> {
    return await this.#service.list({ signal: options?.signal });
  }
}
