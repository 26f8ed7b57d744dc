import { messageOf } from "@flotilla/internal";
import { backoffMs } from "../../state/runs/backoff.js";

/** An attempt is cheap, and somebody who has freed the disk should not wait for long. */
const PAUSE_MS_MAX = 30_000;

/** The reason why this machine cannot load a unit's file. */
export interface LoadFailure {
  readonly hash: string;
  /** The launch that waits for it, if any. */
  readonly launch: string | undefined;
  readonly reason: string;
  /** When the first attempt failed, in milliseconds since the epoch. */
  readonly sinceMs: number;
}

type Target = Pick<LoadFailure, "hash" | "launch">;

/** Remembers why loading or unloading one unit has failed, and spaces the attempts out. */
export class LoadAttempts {
  #failure: LoadFailure | undefined;
  #count = 0;
  /** The `performance.now()` of the next attempt. */
  #dueMs = 0;

  /** The result of the last attempt, if that has failed. */
  get failure(): LoadFailure | undefined {
    return this.#failure;
  }

  /** Tells whether to try now. Another file or launch need not wait. */
  isDue(target: Target): boolean {
    return !this.#hasFailedFor(target) || performance.now() >= this.#dueMs;
  }

  /** Records a failed attempt, and lengthens the pause. */
  fail(target: Target, error: unknown): void {
    this.#count = this.#hasFailedFor(target) ? this.#count + 1 : 1;
    this.#dueMs = performance.now() + Math.min(backoffMs(this.#count), PAUSE_MS_MAX);
    const sinceMs = this.#failure?.sinceMs ?? Date.now();
    this.#failure = { hash: target.hash, launch: target.launch, reason: messageOf(error), sinceMs };
  }

  /** Forgets the failure, because the unit is loaded or has left. */
  reset(): void {
    this.#failure = undefined;
  }

  #hasFailedFor({ hash, launch }: Target): boolean {
    return this.#failure?.hash === hash && this.#failure.launch === launch;
  }
}
