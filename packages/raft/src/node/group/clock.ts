import type { Clock } from "../types.js";

/** The system clock. Its timers keep the process alive while a group is open, as a server does. */
export const realClock: Clock = {
  now: () => performance.now(),
  setTimeout: (callback, ms) => setTimeout(callback, ms),
  clearTimeout: (handle) => clearTimeout(handle as NodeJS.Timeout),
};

/** Runs `callback` in a later event loop iteration, after sockets have been polled. */
export function soon(clock: Clock, callback: () => void): void {
  if (clock.setImmediate) clock.setImmediate(callback);
  else setImmediate(callback);
}
