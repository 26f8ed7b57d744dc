import type { UnitInfo, UnitStateInfo } from "@flotilla/client";
import { type Status, statusOf } from "../status.js";

/** The verdict on one container. `failed` has a reason that follows the container's name. */
export type Verdict =
  /** `looping` is waiting, for a container that has restarted several times. */
  | { readonly type: "ready" | "looping"; readonly status: Status }
  /** It becomes ready in `leftMs` unless it changes. */
  | { readonly type: "waiting"; readonly status: Status; readonly leftMs?: number }
  | { readonly type: "failed"; readonly status: Status; readonly reason: string };

/** A container without a health check must stay up this long. */
export const STABLE_MS = 1_000;
/** Many programs exit until their database is up, so a few restarts are not worth a warning. */
const RESTARTS_MAX = 4;
/** A machine may be about to register, or another unit about to leave. */
const UNPLACED_MS = 10_000;

/** Judges one container by what it does over time. */
export class Readiness {
  /** The container ran before this `up`, or an update has monitored it, so it is known to stay up. */
  readonly #isKnown: boolean;
  #seen = "";
  #sinceMs = 0;
  #restarts: number | undefined;

  constructor({ isKnown }: { readonly isKnown: boolean }) {
    this.#isKnown = isKnown;
  }

  /** `nowMs` is the time of a monotonic clock. */
  judge(unit: UnitInfo, state: UnitStateInfo | undefined, nowMs: number): Verdict {
    const status = statusOf(unit, state);
    const seen = `${status} ${state?.mainPid}`;
    if (seen !== this.#seen) [this.#seen, this.#sinceMs] = [seen, nowMs];
    const lastedMs = nowMs - this.#sinceMs;
    const failed = (reason: string): Verdict => ({ type: "failed", status, reason });
    if (status === "healthy" || status === "completed") return { type: "ready", status };
    if (status === "failed") return failed("failed");
    if (status === "unhealthy") return failed("is unhealthy");
    if (status === "stopped") return failed("was stopped");
    if (status === "unplaced" && lastedMs > UNPLACED_MS) {
      return failed(`has no machine: ${unit.unplaced}`);
    }
    if (state !== undefined && status !== "pending") {
      this.#restarts ??= state.restarts;
      const isLooping = state.restarts - this.#restarts >= RESTARTS_MAX;
      if (isLooping && status === "restarting") return { type: "looping", status };
    }
    if (this.#isKnown && status === "running" && state?.restarts === 0)
      return { type: "ready", status };
    // A launched unit also looks like an exited one in the moment before it starts.
    if (status !== "running" && status !== "exited") return { type: "waiting", status };
    const leftMs = STABLE_MS - lastedMs;
    return leftMs > 0 ? { type: "waiting", status, leftMs } : { type: "ready", status };
  }
}
