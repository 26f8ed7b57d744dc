import { expect, it } from "vitest";
import { firstStartPauseMs, healthSettings } from "./settings.js";

const CHECK = {
  argv: ["check"],
  isFromImage: true,
  restarts: false,
  intervalMs: 30_000,
  timeoutMs: 5_000,
  startPeriodMs: 10_000,
  retries: 3,
};

it("gives a starting container as long as Docker would", () => {
  expect(healthSettings(undefined, CHECK)).toMatchObject({
    liveness: [{ type: "exec", command: { argv: ["check"], noEnvironmentExpansion: true } }],
    startMs: 100_000,
    failures: 3,
    restarts: false,
  });
});

it("follows Docker's timing in a first start", () => {
  const first = { startIntervalMs: 5_000, hasOwnInterval: true };
  const { firstStart, startMs } = healthSettings(undefined, CHECK, first);
  expect(startMs).toBe(10_000);
  expect([0, 9_999, 10_000].map((age) => firstStartPauseMs(firstStart, age))).toEqual([
    5_000, 5_000, 30_000,
  ]);
  const slow = { ...CHECK, intervalMs: 600_000 };
  expect(healthSettings(undefined, slow, first).firstStart.intervalMs).toBe(600_000);
  const ofImage = { ...first, hasOwnInterval: false };
  expect(healthSettings(undefined, slow, ofImage).firstStart.intervalMs).toBe(120_000);
});
