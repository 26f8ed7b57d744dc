import { ConnectionError, ErrorCode } from "./protocol.js";
import { TokenBucket } from "./token-bucket.js";

/**
 * Burst and rate limit for streams that are reset right after opening (CVE-2023-44487). Calls that
 * time out while the server stalls look the same, because it then reads each request and its reset
 * together.
 */
const RESETS = { most: 10_000, perSecond: 100 } as const;
/** Burst and rate limit for valid frames that have no effect (CVE-2019-9518). */
const IDLE_FRAMES = { most: 100, perSecond: 10 } as const;

/** Per-connection rate limits for stream resets and no-op frames. */
export class FrameRateLimiter {
  readonly #resets = new TokenBucket(RESETS.most, RESETS.perSecond);
  readonly #idleFrames = new TokenBucket(IDLE_FRAMES.most, IDLE_FRAMES.perSecond);

  /** Counts a stream reset. Throws ConnectionError above the limit. */
  reset(): void {
    if (this.#resets.take(performance.now())) return;
    throw new ConnectionError(ErrorCode.EnhanceYourCalm, "too many stream resets");
  }

  /** Counts a no-op frame. Throws ConnectionError above the limit. */
  idle(): void {
    if (this.#idleFrames.take(performance.now())) return;
    throw new ConnectionError(ErrorCode.EnhanceYourCalm, "too many no-op frames");
  }
}
