import type { Clock } from "../types.js";
import { soon } from "./clock.js";

/** One group's work for a turn. It should yield by `until` if it can, and must not throw. */
type Turn = (until: number) => void;

/** Time budget per event loop iteration, so that heartbeats are not delayed. */
const BUDGET_MS = 5;

const TURNS: WeakMap<Clock, Turns> = new WeakMap();

/**
 * Runs the turns of all groups in a process in the same event loop iteration, so that their
 * messages to one peer share an envelope. Turns that miss the time budget run first in the next
 * iteration.
 */
export class Turns {
  readonly #clock: Clock;
  #waiting: Turn[] = [];
  #isRequested = false;

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the shared instance for a clock. */
  static of(clock: Clock): Turns {
    return TURNS.getOrInsertComputed(clock, () => new Turns(clock));
  }

  /** Schedules one turn. */
  add(turn: Turn): void {
    this.#waiting.push(turn);
    this.#requestTurn();
  }

  #requestTurn(): void {
    if (this.#isRequested) return;
    this.#isRequested = true;
    soon(this.#clock, this.#run);
  }

  readonly #run = (): void => {
    this.#isRequested = false;
    const turns = this.#waiting;
    this.#waiting = [];
    const until = this.#clock.now() + BUDGET_MS;
    for (const [at, turn] of turns.entries()) {
      turn(until);
      if (at + 1 < turns.length && this.#clock.now() >= until) {
        this.#waiting = [...turns.slice(at + 1), ...this.#waiting];
        this.#requestTurn();
        return;
      }
    }
  };
}
