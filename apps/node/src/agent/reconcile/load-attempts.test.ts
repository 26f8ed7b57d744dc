import { expect, it, onTestFinished, vi } from "vitest";
import { LoadAttempts } from "./load-attempts.js";

it("doubles the pause between attempts up to 30 s, and lets another file or launch try at once", () => {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const attempts = new LoadAttempts();
  const target = { hash: "1", launch: "a" };
  const pauses = Array.from({ length: 7 }, () => {
    attempts.fail(target, new Error("no space left"));
    let seconds = 0;
    for (; !attempts.isDue(target); seconds++) vi.advanceTimersByTime(1_000);
    return seconds;
  });
  expect(pauses).toEqual([1, 2, 4, 8, 16, 30, 30]);

  attempts.fail(target, new Error("no space left"));
  const others = [target, { hash: "2", launch: "a" }, { hash: "1", launch: "b" }];
  expect(others.map((other) => attempts.isDue(other))).toEqual([false, true, true]);
});
