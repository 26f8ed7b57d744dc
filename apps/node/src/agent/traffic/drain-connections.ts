import { setTimeout as sleep } from "node:timers/promises";

/** Time is counted in steps, so that a stall of this process does not pass for silence. */
const STEP_MS = 100;
const STEPS_MIN = 10;
const STEPS_MAX = 50;
const QUIET_STEPS = 5;

/** What a drain observes of a withdrawn container. */
export interface Draining {
  /** Returns the number of connections so far. */
  readonly accepted: () => Promise<number>;
  /** Tells whether a client is connected. */
  readonly hasClients: () => Promise<boolean>;
  /** Tells whether another container serves in its place. */
  readonly isReplaced: () => boolean;
}

/**
 * Waits until other machines have stopped sending connections to a container: for 1 s, and then
 * while new ones still arrive, because a busy machine updates its rules late. Published ports never
 * go quiet, so it ends after 5 s. If no container replaces this one, a late connection fails either
 * way, so only connected clients are waited for.
 */
export async function drainConnections(
  { accepted, hasClients, isReplaced }: Draining,
  pause: (ms: number) => Promise<unknown> = sleep,
): Promise<void> {
  let last = await accepted();
  for (let step = 0, quiet = 0; step < STEPS_MAX; step++) {
    if (step >= STEPS_MIN && quiet >= QUIET_STEPS) return;
    if (!isReplaced() && !(await hasClients())) return;
    await pause(STEP_MS);
    const count = await accepted();
    quiet = count === last ? quiet + 1 : 0;
    last = count;
  }
}
