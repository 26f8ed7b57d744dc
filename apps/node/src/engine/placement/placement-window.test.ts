import { expect, it } from "vitest";
import { PlacementWindow } from "./placement-window.js";

it.each([
  { ttlSeconds: undefined, waitMs: 10_000 },
  { ttlSeconds: 3, waitMs: 10_000 },
  { ttlSeconds: 48, waitMs: 48_000 },
])("waits $waitMs ms for a machine with a TTL of $ttlSeconds s", ({ ttlSeconds, waitMs }) => {
  let now = 0;
  const view = { machines: new Map([["m", { value: { ttlSeconds } }]]), states: new Map() };
  const window = new PlacementWindow(view, () => now, 1);
  window.add({ type: "schedule", unit: "a.service", machine: "m" });

  now = waitMs - 1;
  expect(window.isOpen()).toBe(false);
  now = waitMs;
  expect(window.isOpen()).toBe(true);
});
