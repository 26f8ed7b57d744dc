import { isOneOf } from "@flotilla/internal";
import {
  failureCauseOf,
  isRestarting,
  isServing,
  keepsCrashing,
  readinessOf,
  STABLE_MS,
  unmeasuredMsOf,
} from "../../../state/readiness.js";
import type { StateRecord } from "../../../state/records.js";
import type { Container } from "../plan/project-reader.js";
import { UNPLACED, UNPLACED_MS } from "../plan/unplaced.js";

/** What a step does about one container. `failed` has a reason that follows the container's name. */
export type Decision =
  | { readonly type: "ready" }
  /** The decision changes in `leftMs` unless the container does. */
  | { readonly type: "waiting"; readonly leftMs?: number }
  | { readonly type: "failed"; readonly reason: string };

export const READY: Decision = { type: "ready" };
export const WAITING: Decision = { type: "waiting" };
/** The decision on a container that has failed before its program ran. */
export const CANNOT_RUN: Decision = { type: "failed", reason: "cannot run its command" };
const KEEPS_EXITING: Decision = { type: "failed", reason: "keeps exiting" };

/** The time after the start of the other services in which a crashing program may need a third that restarts. */
const OTHERS_MS = 20_000;
/** How long a container in a crash loop gets to settle. */
const LOOP_MS = 60_000;

/** What a deployment asks of one container. */
export interface WatchOptions {
  /** It ran before, or an update has monitored it. */
  readonly isKnown: boolean;
  readonly isJob: boolean;
  /** It may be unhealthy until the deadline. */
  readonly isPatient: boolean;
  /** It must not keep crashing. Unless it is known, it must also serve for this long. */
  readonly monitorMs?: number | undefined;
}

/** The circumstances of one look at a container. */
export interface Look {
  /** The time of a monotonic clock. */
  readonly nowMs: number;
  /** The deployment is still starting other services, for which a crashing program may be waiting. */
  readonly areOthersStarting: boolean;
  /** The container cannot be prepared, and no other machine is going to try. */
  readonly isUnprepared: boolean;
}

/** The first run of a container that begins after a moment. */
class NextRun {
  /** The `startedAt` of the run before it, and its own. */
  readonly #before: number | undefined;
  #own: number | undefined;
  #isOver = false;

  constructor(state: StateRecord) {
    this.#before = state.startedAt;
  }

  /** Takes note of a state, and tells whether the run has exited. */
  hasExited(state: StateRecord): boolean {
    const { startedAt = this.#own ?? this.#before } = state;
    if (startedAt === this.#before) return this.#isOver;
    this.#own ??= startedAt;
    this.#isOver ||= startedAt !== this.#own;
    return this.#isOver || isRestarting(state);
  }
}

/**
 * Follows the verdicts of a container's machine during one step. A container that is being restarted gets
 * one more run, because the deployment may have removed the cause of its failure.
 */
export class ContainerWatch {
  readonly #options: WatchOptions;
  #phase = "";
  #phaseSinceMs = 0;
  #wasCrashing: boolean | undefined;
  #sinceFirstLook: NextRun | undefined;
  #sinceOthersStarted: NextRun | undefined;
  #excusedUntilMs = -Infinity;
  #loopingSinceMs: number | undefined;

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  /** Records an observation, and decides whether the container is ready. */
  decide(container: Container, look: Look): Decision {
    const { status, state } = container;
    const lastedMs = this.#measurePhase(container, look.nowMs);

    if (status === "completed") return READY;
    if (status === "failed") return { type: "failed", reason: "failed" };
    if (status === "stopped") return { type: "failed", reason: "was stopped" };
    if (status === "unplaced" && lastedMs > UNPLACED_MS) {
      return { type: "failed", reason: UNPLACED };
    }
    // The state of a pending container is that of an earlier file or run.
    if (status === "pending" || status === "unplaced") return WAITING;
    if (state === undefined) return status === "exited" ? READY : WAITING;

    const failure = this.#failureOf(state, look);
    if (failure !== undefined) return failure;

    const readiness = readinessOf(state);
    const hasEnded = status === "exited" && isOneOf(readiness, ["completed", "stopped"]);
    if (this.#options.isJob || (readiness !== "stable" && !hasEnded)) return WAITING;

    const leftMs = this.#monitorMsOf(state) - lastedMs;
    return leftMs > 0 ? { type: "waiting", leftMs } : READY;
  }

  /** Returns how long the container's present run has been serving, or has had its present status. */
  #measurePhase({ status, state }: Container, nowMs: number): number {
    const isUp = status !== "pending" && isServing(state);
    const phase = `${isUp ? "serving" : status} ${state?.mainPid}`;
    if (phase !== this.#phase) {
      this.#phase = phase;
      this.#phaseSinceMs = nowMs;
    }
    return nowMs - this.#phaseSinceMs;
  }

  #failureOf(state: StateRecord, look: Look): Decision | undefined {
    const { isPatient, monitorMs } = this.#options;
    const cause = failureCauseOf(state);
    const hasLoopPersisted = this.#followLoop(state, look);
    this.#sinceFirstLook ??= new NextRun(state);
    const hasExitedAgain = this.#sinceFirstLook.hasExited(state);

    if (cause === "unhealthy" && !isPatient) return { type: "failed", reason: "is unhealthy" };
    if (hasExitedAgain && (cause === "cannot-run" || look.isUnprepared)) return CANNOT_RUN;
    if (hasLoopPersisted) return KEEPS_EXITING;

    // One that crashed before may need another service of the deployment, and is treated like a loop.
    this.#wasCrashing ??= keepsCrashing(state);
    const hasBegunToCrash = !this.#wasCrashing && hasExitedAgain && keepsCrashing(state);
    return monitorMs !== undefined && hasBegunToCrash ? KEEPS_EXITING : undefined;
  }

  /** Tells whether a crash loop has outlasted the start of all other services. */
  #followLoop(state: StateRecord, { nowMs, areOthersStarting }: Look): boolean {
    if (areOthersStarting) this.#excusedUntilMs = nowMs + OTHERS_MS;
    const isExcused = nowMs < this.#excusedUntilMs;
    if (isExcused) this.#sinceOthersStarted = undefined;
    this.#sinceOthersStarted ??= new NextRun(state);
    const hasExitedAgain = this.#sinceOthersStarted.hasExited(state);

    const isLooping = failureCauseOf(state) === "crash-loop" && !isExcused;
    this.#loopingSinceMs = isLooping ? (this.#loopingSinceMs ?? nowMs) : undefined;
    if (this.#loopingSinceMs === undefined) return false;

    // A job at work, or a slow start, is left to the deadline.
    const isOverdue = nowMs - this.#loopingSinceMs > LOOP_MS;
    return hasExitedAgain || (isOverdue && (isServing(state) || isRestarting(state)));
  }

  /** Returns how long the leader must see a container in its phase, beyond its machine's verdict. */
  #monitorMsOf(state: StateRecord): number {
    const { isKnown, monitorMs = 0 } = this.#options;
    const askedMs = isKnown ? 0 : monitorMs;

    // A unit that has stopped with a dependency may return with it.
    if (readinessOf(state) === "stopped") return Math.max(askedMs, STABLE_MS);
    return Math.max(askedMs, unmeasuredMsOf(state, isKnown));
  }
}
