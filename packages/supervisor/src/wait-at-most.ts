import type { Clock } from "./clock.js";

/** Waits for `work`, for at most `ms`. */
export async function waitAtMost(work: Promise<unknown>, ms: number, clock: Clock): Promise<void> {
  await new Promise<void>((resolve) => {
    const cancel = clock.setTimer(ms, resolve);
    void work.then(() => {
      cancel();
      resolve();
    });
  });
}
