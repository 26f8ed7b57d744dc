import type { UnitInfo, UnitStateInfo } from "@flotilla/client";
import { type Status, statusOf } from "../status.js";

/** The verdict on one container. `failed` has a reason that follows the container's name. */
export type Verdict =
  /** `looping` is waiting, for a container that has restarted several times. */
  | { readonly type: "ready" | "waiting" | "looping"; readonly status: Status }
  | { readonly type: "failed"; readonly status: Status; readonly reason: string };

/** A container without a health check must stay up this long. */
const STABLE_MS = 1_000;
/** Many programs exit until their database is up, so a few restarts are not worth a warning. */
const RESTARTS_MAX = 4;
/** A machine may be about to register, or another unit about to leave. */
const UNPLACED_MS = 10_000;

/** Judges one container by what it does over time. */
export class Readiness {
  /** The container ran before this `up`, so it need not prove that it stays up. */
  readonly #isUntouched: boolean;
  #seen = "";
  #sinceMs = 0;
  #restarts: number | undefined;

  constructor({ isUntouched }: { readonly isUntouched: boolean }) {
    this.#isUntouched = isUntouched;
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
    const isProven = this.#isUntouched && status === "running" && state?.restarts === 0;
    // A launched unit also looks like an exited one in the moment before it starts.
    const isStable = (status === "running" || status === "exited") && lastedMs >= STABLE_MS;
    return { type: isProven || isStable ? "ready" : "waiting", status };
  }
}
