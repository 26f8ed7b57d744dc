import { Allowance } from "./allowance.js";
import { ConnectionError, ErrorCode } from "./protocol.js";

/**
 * Streams that are reset right after they were opened: at once, and a second (CVE-2023-44487). Calls that
 * time out while the server stalls look the same, because it then reads each request and its reset together.
 */
const RESETS = { most: 10_000, perSecond: 100 } as const;
/** Frames that are allowed and mean nothing: at once, and a second (CVE-2019-9518). */
const IDLE_FRAMES = { most: 100, perSecond: 10 } as const;

/** What one connection may do that costs more than it is good for. */
export class Patience {
  readonly #resets = new Allowance(RESETS.most, RESETS.perSecond);
  readonly #idleFrames = new Allowance(IDLE_FRAMES.most, IDLE_FRAMES.perSecond);

  /** A stream is broken off. @throws ConnectionError */
  reset(): void {
    if (this.#resets.take(performance.now())) return;
    throw new ConnectionError(ErrorCode.EnhanceYourCalm, "too many stream resets");
  }

  /** A frame says nothing. @throws ConnectionError */
  idle(): void {
    if (this.#idleFrames.take(performance.now())) return;
    throw new ConnectionError(ErrorCode.EnhanceYourCalm, "too many no-op frames");
  }
}
