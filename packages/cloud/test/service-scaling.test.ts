import { describe, expect, it } from "vitest";
import { decideService, type ScalerState } from "../src/service-scaling/index.js";

const POLICY = {
  min: 2,
  max: 20,
  cpu: 60,
  intervalMs: 15_000,
  upWindowMs: 30_000,
  downWindowMs: 300_000,
};

/** A number is a measured CPU percentage; a string is another state. */
const instancesOf = (loads) =>
  loads.map((load, i) => ({
    name: `web@${i + 1}`,
    ...(typeof load === "string"
      ? { state: load }
      : { state: "measured", usage: typeof load === "number" ? { cpu: load } : load }),
  }));

function scaler(policy = POLICY) {
  let nowMs = 0;
  let state: ScalerState | undefined;
  return {
    /** Observes the same loads for some time, or until the count changes. */
    see(seconds, loads, paused?) {
      for (let passed = 0; ; passed += policy.intervalMs / 1_000) {
        nowMs += policy.intervalMs;
        const decision = decideService(
          policy,
          { nowMs, instances: instancesOf(loads), paused },
          state,
        );
        state = decision.state;
        if (decision.kind === "scale" || passed >= seconds) return { ...decision, after: passed };
      }
    },
    stall(seconds) {
      nowMs += seconds * 1_000;
    },
  };
}

describe("decideService", () => {
  it.each([
    ["adds after the up window", [90, 90], { count: 3, after: 30 }],
    ["removes after the down window", [20, 20, 20, 20, 20, 20], { count: 3, after: 300 }],
    ["tolerates a tenth more", [65, 65, 65], { kind: "steady" }],
    ["keeps a margin when it removes", [42, 42, 42, 42], { kind: "steady" }],
    ["limits a step", [900, 900], { count: 6 }],
    ["stops at the minimum", [0, 0, 0], { count: 2 }],
    ["reports the maximum", Array(20).fill(99), { kind: "at-max" }],
    ["raises a count to the minimum", ["starting"], { count: 2 }],
    ["lowers a count to the maximum", Array(21).fill(99), { count: 20 }],
    ["leaves a service at zero", [], { kind: "paused" }],
    ["adds nothing on missing metrics", [500, "unmeasured"], { kind: "no-metrics" }],
    ["removes nothing on missing metrics", [0, 0, 0, "unmeasured"], { kind: "no-metrics" }],
    ["does nothing if none is ready", ["starting", "starting", "unplaced"], { kind: "no-metrics" }],
    ["does not order capacity twice", [100, 100, "starting", "unplaced"], { kind: "unplaced" }],
    ["keeps waiting instances while busy", [100, ...Array(5).fill("unplaced")], { count: 6 }],
    ["drops waiting instances when idle", [10, 10, "unplaced", "unplaced"], { count: 2 }],
    ["removes nothing while one warms up", [0, 0, 0, "warming"], { count: 4 }],
  ])("%s", (_, loads, expected) => {
    expect(scaler().see(900, loads)).toMatchObject(expected);
  });

  it("follows the metric that needs most instances", () => {
    const loads = Array(2).fill({ cpu: 5, memory: 140 });
    expect(scaler({ ...POLICY, memory: 70 }).see(60, loads)).toMatchObject({
      count: 4,
      reason: "memory is at 140%, target 70%",
    });
  });

  it("ignores a spike, and scales down only to the window's peak", () => {
    const { see } = scaler();
    const at = (load) => Array(8).fill(load);
    see(15, at(200));
    expect(see(150, at(5)).count).toBe(8);
    see(0, at(30));
    expect(see(900, at(5)).count).toBe(5);
  });

  it.each([
    ["missing metrics", ({ see }) => see(0, [0, 0, "unmeasured"])],
    ["a pause", ({ see }) => see(0, [0, 0, 0], "a rollout")],
    ["a stall", ({ stall }) => stall(600)],
    ["a manual change", ({ see }) => see(0, [0, 0, 0, 0])],
  ])("starts the window again after %s", (_, interrupt) => {
    const service = scaler();
    service.see(270, [0, 0, 0]);
    interrupt(service);
    expect(service.see(900, [0, 0, 0])).toMatchObject({ count: 2, after: 300 });
  });

  it("does not undo a manual reduction within the down window", () => {
    const { see } = scaler();
    see(60, [60, 60, 60, 60]);
    expect(see(900, [120, 120])).toMatchObject({ count: 4, after: 300 });
  });
});

/** mulberry32. */
function randomOf(seed: number): () => number {
  let a = seed;
  return () => {
    a = (a + 0x6d2b79f5) | 0;
    let t = Math.imul(a ^ (a >>> 15), 1 | a);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
}

/**
 * A day with one peak, 20% noise, spikes of one sample, slow starts, saturated instances, lost
 * metrics and leader changes. Load is in percent of one instance.
 */
function simulateDay(seed: number, policy = POLICY) {
  const random = randomOf(seed);
  const peak = 500 + random() * 500;
  const changes = [];
  let readyAt = [0, 0];
  let state: ScalerState | undefined;
  let [samples, overloaded, instanceSamples] = [0, 0, 0];
  for (let nowMs = 0; nowMs < 86_400_000; nowMs += policy.intervalMs) {
    const trend = 50 + (peak * (1 - Math.cos((2 * Math.PI * nowMs) / 86_400_000))) / 2;
    const load = trend * (0.8 + 0.4 * random()) * (random() < 0.001 ? 3 : 1);
    const ready = readyAt.filter((at) => at <= nowMs).length;
    const loads = readyAt.map((at) => {
      if (at > nowMs) return "starting";
      return nowMs - at < policy.intervalMs ? "warming" : Math.min(100, load / ready);
    });
    if (random() < 0.005) loads[0] = "unmeasured";
    if (random() < 0.002) state = undefined;
    const decision = decideService(policy, { nowMs, instances: instancesOf(loads) }, state);
    state = decision.state;
    const step = decision.count - readyAt.length;
    if (step !== 0) changes.push({ nowMs, step });
    readyAt = Array.from(
      { length: decision.count },
      (_, i) => readyAt[i] ?? nowMs + 10_000 + random() * 80_000,
    );
    samples++;
    instanceSamples += readyAt.length;
    if (load > 100 * ready) overloaded++;
  }
  const reversals = changes.flatMap((change, i) =>
    i > 0 && change.step * changes[i - 1].step < 0 ? change.nowMs - changes[i - 1].nowMs : [],
  );
  const ideal = (50 + peak / 2) / policy.cpu;
  const [overload, waste] = [overloaded / samples, instanceSamples / samples / ideal];
  return { changes: changes.length, reversals, overload, waste, last: readyAt.length };
}

describe("a simulated day", () => {
  const { SEED } = process.env;
  const seeds = SEED ? [Number(SEED)] : Array.from({ length: 8 }, (_, i) => i + 1);

  it.each(seeds)("follows the load without flapping, SEED=%i", (seed) => {
    const day = simulateDay(seed);
    // The load turns once, so the count does too.
    expect(day.reversals).toHaveLength(1);
    expect(day.overload).toBeLessThan(0.005);
    expect(day.waste).toBeLessThan(1.35);
    expect(day.last).toBe(POLICY.min);
  });

  it("flaps on the same load without windows", () => {
    const day = simulateDay(1, { ...POLICY, upWindowMs: 0, downWindowMs: 0 });
    expect(day.reversals.length).toBeGreaterThan(100);
  });
});
