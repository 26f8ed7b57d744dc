import { expect, it } from "vitest";
import { untilSlotMs } from "./beat-slots.js";

it.each([1_500, 3_000, 12_000])("keeps an interval of %i ms, in slots", (intervalMs) => {
  const times = [];
  let now = 1_700_000_000_777;
  // Timers fire a little early or late, and answers take some time.
  for (const jitterMs of [0, -1, 7, -2, 300, 0]) {
    const sentAt = now;
    now += 40;
    now += untilSlotMs(intervalMs - (now - sentAt), intervalMs, now);
    expect(now - sentAt).toBeLessThanOrEqual(intervalMs + 20);
    times.push(now);
    now += jitterMs;
  }
  expect(times[0] % 1_500).toBe(0);
  expect(times.map((time) => time - times[0])).toEqual(times.map((_, at) => at * intervalMs));
});

it("leaves an interval alone that slots would shorten for ever", () => {
  expect(untilSlotMs(2_400, 2_500, 1_700_000_000_777)).toBe(2_400);
});
