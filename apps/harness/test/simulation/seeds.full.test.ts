import { expect, it } from "vitest";
import { LIMIT, simulate } from "./spawn.js";

it("keeps its promises with new seeds, for ten minutes", LIMIT, async () => {
  // The last seed runs to its end. Shrinking has no bound, so it is left to a run with --seed.
  const { status, text } = await simulate(["--seconds=540", "--no-shrink"]);
  expect(status, text).toBe(0);
});

it("runs scheduled jobs once for each elapse with new seeds", LIMIT, async () => {
  const { status, text } = await simulate(["--timers", "--seeds=10", "--no-shrink"]);
  expect(status, text).toBe(0);
});
