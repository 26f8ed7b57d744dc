import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { KeyIndex } from "./key-index.js";

/** One letter of four and a number: enough keys for several levels, and doubles. */
const keys = fc.integer({ min: 0, max: 3000 }).map((n) => `k${n.toString(36)}`);
const step = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(fc.constant("live" as const), keys) },
  { weight: 2, arbitrary: fc.tuple(fc.constant("dead" as const), keys) },
  { weight: 4, arbitrary: fc.tuple(fc.constant("remove" as const), keys) },
);

const sizeOf = (row: number): number => row % 7;

function check(index: KeyIndex, model: Map<string, number>, from: string, to: string | null) {
  const inside = [...model.keys()].filter((k) => k >= from && (to === null || k < to)).sort();
  const seen: string[] = [];
  index.scan({ from, to }, (entry, key) => {
    if (entry !== model.get(key)) expect.fail(`${key} has ${entry}`);
    seen.push(key);
    return true;
  });
  expect(seen).toEqual(inside);
  const back: string[] = [];
  index.scanBack({ from, to }, (_, key) => back.push(key) > 0);
  expect(back.reverse()).toEqual(inside);
  const live = inside.filter((key) => model.get(key)! >= 0);
  expect(index.countLive({ from, to })).toBe(live.length);
  const bytes = live.reduce((sum, key) => sum + sizeOf(model.get(key)!), 0);
  expect(index.liveBytes({ from, to })).toBe(bytes);
  const alive: string[] = [];
  const onlyLive = (entry: number, key: string) => entry < 0 || alive.push(key) > 0;
  index.scan({ from, to }, onlyLive, true);
  expect(alive).toEqual(live);
}

describe("KeyIndex", () => {
  it("is a sorted map that counts", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 2000, size: "max" }), keys, keys, (steps, a, b) => {
        const index = new KeyIndex(sizeOf);
        const model = new Map<string, number>();
        for (const [at, [kind, key]] of steps.entries()) {
          if (index.seek(key) !== model.get(key)) expect.fail(`lost ${key}`);
          if (kind !== "remove") {
            index.place(kind === "live" ? at : ~at);
            model.set(key, kind === "live" ? at : ~at);
          } else if (model.delete(key)) index.remove();
        }
        expect(index.size).toBe(model.size);
        check(index, model, "", null);
        check(index, model, a, b);
        check(index, model, a, null);
        const live = [...model].filter(([, entry]) => entry >= 0).map(([key]) => key);
        live.sort();
        expect(index.live).toBe(live.length);
        for (const offset of [0, live.length >> 1, live.length - 1, live.length]) {
          expect(index.liveAt(offset)).toBe(live[offset]);
        }
        const doomed = [...model].filter(([key, row]) => row >= 0 && key >= a && key < b).sort();
        const gone: [string, number][] = [];
        const deleted = index.deleteLive({ from: a, to: b }, (row, key) => {
          gone.push([key, row]);
          return row + 10_000;
        });
        for (const [key, row] of doomed) model.set(key, ~(row + 10_000));
        expect([deleted, gone]).toEqual([doomed.length, doomed]);
        check(index, model, "", null);
        check(index, model, a, b);
      }),
      { numRuns: 40 },
    );
  });

  it.each([
    ["upwards", (i: number) => i],
    ["downwards", (i: number) => 50_000 - i],
    ["in any order", (i: number) => (i * 7919) % 50_000],
  ])("grows and empties %s", (_, order) => {
    const index = new KeyIndex(sizeOf);
    const name = (i: number) => String(order(i)).padStart(6, "0");
    for (let i = 0; i < 50_000; i++) {
      index.seek(name(i));
      index.place(i);
    }
    expect(index.live).toBe(50_000);
    expect(index.countLive({ from: "010000", to: "020000" })).toBe(10_000);
    for (let i = 0; i < 50_000; i++) {
      if (index.seek(name(i)) !== i) expect.fail(`lost ${name(i)}`);
      index.remove();
    }
    expect([index.size, index.live]).toEqual([0, 0]);
    index.scan({ from: "", to: null }, () => expect.fail("something is left"));
  });
});
