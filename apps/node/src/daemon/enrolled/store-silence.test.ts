import { expect, it } from "vitest";
import { StoreSilence } from "./store-silence.js";

/** Returns, for each worker, the seconds at which it checks in after all have lost the store. */
function outage(workers: number, seconds: number): number[][] {
  return Array.from({ length: workers }, (_, i) => {
    const silence = new StoreSilence(-5_000, i / workers);
    silence.observe(0, true, workers);
    return Array.from({ length: seconds }, (_, second) => second).filter((second) => {
      silence.observe(second * 1_000, false, 0);
      return silence.takeTurn(second * 1_000);
    });
  });
}

it("lets the workers of a small cluster check in after two seconds", () => {
  expect(outage(10, 6)).toEqual(Array(10).fill([3, 4, 5]));
});

it("gives the managers of 30 workers time to recover first", () => {
  expect(Math.min(...outage(30, 60).flat())).toBe(23);
});

it("backs off while the managers have no news, until the store has answered", () => {
  const silence = new StoreSilence(0, 0);
  const turns = [];
  for (let second = 1; second < 75; second++) {
    silence.observe(second * 1_000, second === 70, 3);
    if (!silence.takeTurn(second * 1_000)) continue;
    turns.push(second);
    silence.noteNoNews();
  }
  expect(turns).toEqual([3, 8, 17, 34, 65, 73]);
});

it("spreads the check-ins of 1,000 workers, and gives each its turns", () => {
  const turns = outage(1_000, 520);
  const bySecond = new Map<number, number>();
  for (const second of turns.flat()) bySecond.set(second, (bySecond.get(second) ?? 0) + 1);
  expect(Math.max(...bySecond.values())).toBeLessThanOrEqual(5);
  expect(Math.min(...turns.map(({ length }) => length))).toBe(2);
});
