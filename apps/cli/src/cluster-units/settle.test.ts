import { expect, it, vi } from "vitest";
import { hasFailed, watchStarts } from "./settle.js";

const UNIT = { name: "late.service", target: "m1", hash: "h" };
const IDLE = { name: UNIT.name, machine: "m1", hash: "h", active: "inactive", sub: "dead" };
const ATTEMPT = { ...IDLE, launched: true, readiness: "starting" };
const REFUSED = { ...IDLE, launched: false, readiness: "starting", notStarted: "missing" };
const FAILED = { ...REFUSED, readiness: "failed", problem: { cause: "missing-unit" } };

/** Watches a unit that has each of these states at one look, a second apart. */
async function lastStateOf(...states) {
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const api = {
    async states() {
      nowMs += 1_000;
      return [states.length > 1 ? states.shift() : states[0]];
    },
  };
  return (await watchStarts({ api }, [UNIT])).get(UNIT);
}

it("waits for the verdict on a unit that lacks a required one", async () => {
  expect(hasFailed(await lastStateOf(ATTEMPT, REFUSED, ATTEMPT, REFUSED, FAILED))).toBe(true);
});

it("does not wait long for a unit that is ordered after another", async () => {
  expect(await lastStateOf(ATTEMPT, ATTEMPT, FAILED)).toEqual(ATTEMPT);
});
