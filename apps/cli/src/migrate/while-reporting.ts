import type { Sides } from "./sides.js";

const INTERVAL_MS = 5_000;

/** Runs a step, and prints its state every few seconds. */
export async function whileReporting<T>(
  { progress }: Pick<Sides, "progress">,
  describe: () => string,
  step: () => Promise<T>,
): Promise<T> {
  const timer = setInterval(() => progress(describe()), INTERVAL_MS);
  try {
    return await step();
  } finally {
    clearInterval(timer);
  }
}
