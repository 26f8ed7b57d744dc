/** Further passes gain little once one is this quick, or is not much quicker than the one before. */
const QUICK_MS = 200;
const PROGRESS = 0.7;
const PASSES_MAX = 4;

/** Repeats a live pass, which returns its milliseconds, until few changes are left. */
export async function catchUp(copyLive: () => Promise<number>): Promise<void> {
  let previousMs = Infinity;
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const ms = await copyLive();
    if (ms < QUICK_MS || ms > previousMs * PROGRESS) return;
    previousMs = ms;
  }
}
