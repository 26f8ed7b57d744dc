import { expect, it } from "vitest";
import { writeDeadline } from "./rules.js";

it("gives units the whole lease if renewals are too slow for the rest of max-loss", () => {
  const facts = { now: 5_000, leaseEnd: 14_000, shippedAt: 0, maxLossMs: 10_000 };
  const deadlines = [100, 2_000, 60_000].map((delayMs) => writeDeadline({ ...facts, delayMs }));
  expect(deadlines).toEqual([10_000, 14_000, 14_000]);
});
