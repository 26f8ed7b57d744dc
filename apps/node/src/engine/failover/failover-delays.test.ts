import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  ANSWERING_MS,
  DELAY_MS_MAX,
  failoverDelays,
  type LeaseLoss,
  MANY_SILENT_MS,
  STEP_MS,
} from "./failover-delays.js";

const ttlMs = 3_000;
const lost = (machine: string, at: number, more: Partial<LeaseLoss> = {}): LeaseLoss => ({
  machine,
  at,
  probe: "silent",
  hasReturned: false,
  ...more,
});
const ends = (now: number, losses: LeaseLoss[], { live = 3, late = 0 } = {}) =>
  Object.fromEntries(
    [...failoverDelays({ now, ttlMs, losses, live, late })].map(([id, { until }]) => [id, until]),
  );

describe("failoverDelays", () => {
  it("delays neither one failure nor two that are far apart", () => {
    expect(ends(0, [lost("a", 0)])).toEqual({});
    expect(ends(7_000, [lost("a", 0), lost("b", 7_000)])).toEqual({});
  });

  it("releases machines that went silent together one at a time", () => {
    expect(ends(0, [lost("c", 0), lost("a", 0), lost("b", 0)], { live: 1 })).toEqual({
      a: MANY_SILENT_MS,
      b: MANY_SILENT_MS + STEP_MS,
      c: MANY_SILENT_MS + 2 * STEP_MS,
    });
  });

  it("counts late heartbeats and false alarms as signs of overload", () => {
    expect(ends(0, [lost("a", 0)], { late: 1 })).toEqual({ a: MANY_SILENT_MS });
    const falseAlarm = lost("b", -2_000, { hasReturned: true });
    expect(ends(0, [falseAlarm, lost("a", 0)])).toEqual({ a: MANY_SILENT_MS });
  });

  it("waits for a daemon that answers", () => {
    const losses = [lost("a", 0, { probe: "answers" })];
    expect(ends(0, losses)).toEqual({ a: ANSWERING_MS });
    expect(ends(ANSWERING_MS, losses)).toEqual({});
  });

  it("takes two failures among a hundred machines as real", () => {
    const losses = [lost("a", 0), lost("b", 0)];
    expect(ends(0, losses, { live: 98 })).toEqual({});
    expect(Object.keys(ends(0, losses, { live: 28 }))).toEqual(["a", "b"]);
  });

  it("is bounded, ignores order and crashed daemons, and never holds a machine again", async () => {
    const loss = fc.record({
      at: fc.integer({ min: 0, max: 20_000 }),
      probe: fc.constantFrom("answers", "refused", "silent"),
      hasReturned: fc.boolean(),
    });
    const situation = fc.record({
      drawn: fc.array(loss, { maxLength: 60, size: "max" }),
      live: fc.integer({ min: 1, max: 200 }),
      late: fc.integer({ min: 0, max: 3 }),
      now: fc.integer({ min: 20_000, max: 90_000 }),
      laterMs: fc.integer({ min: 0, max: 60_000 }),
    });
    const property = fc.property(situation, ({ drawn, now, laterMs, ...counts }) => {
      const losses = drawn.map((each, i) => ({ ...each, machine: `m${i}` })) as LeaseLoss[];
      const delays = ends(now, losses, counts);
      for (const { machine, at, probe, hasReturned } of losses) {
        if (probe === "refused" || hasReturned) expect(delays).not.toHaveProperty(machine);
        else expect(delays[machine] ?? 0).toBeLessThanOrEqual(at + DELAY_MS_MAX);
      }
      expect(ends(now, losses.toReversed(), counts)).toEqual(delays);
      const later = Object.keys(ends(now + laterMs, losses, counts));
      expect(Object.keys(delays)).toEqual(expect.arrayContaining(later));
      const crashed = losses.map((each) => ({ ...each, probe: "refused" as const }));
      expect(ends(now, [...crashed, lost("one", now)], { live: counts.live })).toEqual({});
    });
    await fc.assert(property, { seed: 32, numRuns: 500 });
  });
});
