/** The supervisor's time source. Replace it in tests. */
export interface Clock {
  /** Returns the wall clock time, in milliseconds since the epoch. */
  now(): number;
  /** Returns a monotonic time in milliseconds, valid until the machine reboots. */
  steady(): number;
  /** Calls `run` once after `ms` (any finite number ≥ 0). Returns a function that cancels it. */
  setTimer(ms: number, run: () => void): () => void;
}

/** A point in time on both clocks: `wall` for dates, `steady` for durations. */
export interface Moment {
  readonly wall: number;
  readonly steady: number;
}

export function momentOf(clock: Clock): Moment {
  return { wall: clock.now(), steady: clock.steady() };
}

/** Node's timers hold 31 bits of milliseconds; longer ones fire at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** The machine's clock. */
export const systemClock: Clock = {
  now: () => Date.now(),
  steady: () => Number(process.hrtime.bigint()) / 1e6,
  setTimer(ms, run) {
    let timer: NodeJS.Timeout;
    const arm = (left: number): void => {
      timer = setTimeout(
        () => (left > TIMER_MS_MAX ? arm(left - TIMER_MS_MAX) : run()),
        Math.min(left, TIMER_MS_MAX),
      );
    };
    arm(ms);
    return () => clearTimeout(timer);
  },
};
