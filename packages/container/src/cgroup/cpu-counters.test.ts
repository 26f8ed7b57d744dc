import { expect, it } from "vitest";
import { parseCpuCounters } from "./cpu-counters.js";

it.each([
  ["v1", "user 3\nsystem 1\nnr_periods 9\nnr_throttled 2\nthrottled_time 5000\n"],
  ["v2", "user_usec 30000\nsystem_usec 10000\nnr_periods 9\nnr_throttled 2\nthrottled_usec 5\n"],
])("reads the counters of cgroup %s", (_, text) => {
  expect(parseCpuCounters(text)).toEqual({
    modes: { userUsec: 30_000, systemUsec: 10_000 },
    throttling: { periods: 9, throttledPeriods: 2, throttledUsec: 5 },
  });
});

it("invents no counters", () => {
  expect(parseCpuCounters("")).toEqual({});
});
