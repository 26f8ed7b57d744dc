import { describe, expect, it } from "vitest";
import type { FailureRecord } from "../../state/records.js";
import { type FailingUnit, nextRetry } from "./next-retry.js";

/** A unit that fails wherever it is started, on machines that are taken in turn; `ms` long. */
function failFor(ms: number, machines: readonly string[]) {
  const tries: { machine: string; at: number }[] = [];
  let record: FailureRecord | undefined;
  let machine: string | undefined;
  let now = 0;
  while (now < ms) {
    const free = machines.find((each) => !record?.on.includes(each));
    if (machine === undefined && free !== undefined) {
      machine = free;
      tries.push({ machine, at: now });
    }
    const unit: FailingUnit = { launch: "a", gaveUpOn: machine, unplaced: machine === undefined };
    const retry = nextRetry(unit, record, now);
    if (retry.type === "wait") now += retry.ms ?? ms;
    else if (retry.type === "forget") record = undefined;
    else {
      ({ record } = retry);
      if (retry.leaves) machine = undefined;
    }
  }
  return tries;
}

describe("a unit that keeps failing on its machine", () => {
  it("is tried on every other machine first, then on all again, after ever longer delays", () => {
    const tries = failFor(60_000, ["m1", "m2", "m3"]);
    expect(tries.map(({ machine }) => machine)).toEqual(["m1", "m2", "m3", "m1", "m2", "m3"]);
    expect(tries.map(({ at }) => at / 1_000)).toEqual([0, 1, 3, 7, 15, 31]);
  });

  it("never waits for longer than ten minutes", () => {
    const tries = failFor(24 * 3_600_000, ["m1"]);
    const waits = tries.slice(1).map(({ at }, i) => at - (tries[i]?.at ?? 0));
    expect(Math.max(...waits)).toBe(600_000);
  });

  it("resets on a new launch, and after an hour without failures", () => {
    const record = { launch: "a", count: 5, at: 0, on: ["m1"] };
    const failing = { launch: "b", gaveUpOn: "m1", unplaced: false };
    expect(nextRetry(failing, record, 1)).toMatchObject({ record: { count: 1, on: [] } });
    const healthy = { launch: "a", gaveUpOn: undefined, unplaced: false };
    expect(nextRetry(healthy, record, 1_000)).toEqual({ type: "wait", ms: 3_599_000 });
    expect(nextRetry(healthy, record, 3_600_000)).toEqual({ type: "forget" });
    expect(nextRetry(undefined, record, 1_000)).toEqual({ type: "forget" });
  });
});

it("notes whether the latest failure was one of the preparation", () => {
  const unprepared = { launch: "a", gaveUpOn: "m1", isUnprepared: true, unplaced: false };
  const noted = nextRetry(unprepared, undefined, 0).record;
  const left = nextRetry(unprepared, noted, 1_000).record;
  expect(left).toMatchObject({ on: ["m1"], isUnprepared: true });

  const crashed = { ...unprepared, gaveUpOn: "m2", isUnprepared: false };
  expect(nextRetry(crashed, left, 2_000).record.isUnprepared).toBeUndefined();
});
