import { isOneOf } from "@flotilla/internal";
import type { Container } from "./project-reader.js";

/** The exit codes for a program that could not be executed, and a missing mount or device (systemd.exec(5)). */
export const SET_UP_FAILED: readonly number[] = [203, 226];

/** The verdict on one container. `failed` has a reason that follows the container's name. */
export type Verdict =
  /** `looping` is waiting, for a container that has been restarted meanwhile and is down again. */
  | { readonly type: "ready" | "looping" }
  /** The verdict changes in `leftMs` unless the container does. */
  | { readonly type: "waiting"; readonly leftMs?: number }
  | { readonly type: "failed"; readonly reason: string };

/** The reason for a container that no machine can take. */
export const UNPLACED = "cannot be placed";

/** A container without a health check must stay up this long. */
export const STABLE_MS = 1_000;
/** A container that has been restarted must stay up this long, unless its crashes call for more. */
const RECOVERED_MS = 10_000;
/** A deployment watches it for at most this long. Crashes that are further apart are left to the findings. */
const WATCH_MS_MAX = 60_000;
/** How long a container may lack a machine. One may be about to register, or to get room. */
export const UNPLACED_MS = 10_000;
/**
 * The restarts after which a container counts as crashing. Many programs exit until their database
 * is up.
 */
const RESTARTS_MAX = 4;

/** Tells whether a container is between two of many restarts. */
export function keepsCrashing({ status, state }: Container): boolean {
  return status === "restarting" && (state?.restarts ?? 0) >= RESTARTS_MAX;
}

/** Returns how long a container must be up before its earlier crashes count as over, in milliseconds. */
export function recoveryMsOf({ state }: Container): number {
  return state?.restarts ? (state.crashes?.settleMs ?? RECOVERED_MS) : 0;
}

/** Tells whether a container has crashed repeatedly, and has not stayed up since. `ageMs` is its state's age. */
export function isInCrashLoop(container: Container, ageMs: number): boolean {
  const { status, state } = container;
  if (keepsCrashing(container)) return true;
  return (
    state?.crashes !== undefined && (status === "restarting" || ageMs < state.crashes.settleMs)
  );
}

/** The rules for one container. */
export interface ReadinessOptions {
  /** It ran before, or an update has monitored it, so it is known to stay up. */
  readonly isKnown: boolean;
  readonly isJob: boolean;
  /** It may be unhealthy until the deadline. */
  readonly isPatient: boolean;
  /** It fails once it keeps crashing. Unless it is known, it must also stay up and healthy for this long. */
  readonly monitorMs?: number | undefined;
}

/** Judges one container by what it does over time. */
export class Readiness {
  readonly #options: ReadinessOptions;
  #seen = "";
  #sinceMs = 0;
  #restartsAtFirst: number | undefined;

  constructor(options: ReadinessOptions) {
    this.#options = options;
  }

  /**
   * Records an observation, and returns the verdict. `nowMs` is the time of a monotonic clock, and `ageMs` the
   * age of the container's state according to its machine.
   */
  judge(container: Container, nowMs: number, ageMs = 0): Verdict {
    const { status, state } = container;
    const { isKnown, isJob, isPatient } = this.#options;
    const monitorMs = isKnown ? undefined : this.#options.monitorMs;

    // Measure how long the container has had this status and this process.
    const seen = `${status} ${state?.mainPid}`;
    if (seen !== this.#seen) {
      this.#seen = seen;
      this.#sinceMs = nowMs;
    }
    const lastedMs = nowMs - this.#sinceMs;

    if (status === "completed") return { type: "ready" };
    if (status === "failed") return { type: "failed", reason: "failed" };
    if (status === "unhealthy" && !isPatient) return { type: "failed", reason: "is unhealthy" };
    if (status === "stopped") return { type: "failed", reason: "was stopped" };
    if (status === "unplaced" && lastedMs > UNPLACED_MS) {
      return { type: "failed", reason: UNPLACED };
    }

    // Only the restarts since the first observation count.
    if (state !== undefined && status !== "pending") {
      this.#restartsAtFirst ??= state.restarts;
      const restarts = state.restarts - this.#restartsAtFirst;
      if (this.#options.monitorMs !== undefined && restarts >= RESTARTS_MAX) {
        return { type: "failed", reason: "keeps exiting" };
      }
      if (status === "restarting" && restarts > 0) return { type: "looping" };
    }

    if (isJob) return { type: "waiting" };
    if (!isOneOf(status, ["healthy", "running", "exited"])) return { type: "waiting" };

    // A container also looks exited for a moment between two restarts.
    const isProven = status === "healthy" || (isKnown && !state?.restarts);
    const unprovenMs = Math.max(isProven ? 0 : STABLE_MS, monitorMs ?? 0) - lastedMs;

    // One that has crashed may only be between two crashes.
    const recoveryMs = status === "exited" ? 0 : Math.min(recoveryMsOf(container), WATCH_MS_MAX);
    const leftMs = Math.max(unprovenMs, recoveryMs - Math.max(lastedMs, ageMs));
    return leftMs > 0 ? { type: "waiting", leftMs } : { type: "ready" };
  }
}
