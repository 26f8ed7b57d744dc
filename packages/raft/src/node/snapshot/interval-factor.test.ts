import { expect, it } from "vitest";
import { intervalBytesFor, intervalFactorFor } from "./interval-factor.js";

it("scales the snapshot interval with the state size above 64 MiB, up to four times", () => {
  const mebibytes = [0, 1, 64, 96, 128, 256, 8192];
  expect(mebibytes.map((size) => intervalFactorFor(size * 2 ** 20))).toEqual([
    1, 1, 1, 1.5, 2, 4, 4,
  ]);
});

it("a large state is not rewritten for a log of less than half its size", () => {
  const interval = (state, configured) =>
    intervalBytesFor(state * 2 ** 20, configured * 2 ** 20) / 2 ** 20;
  expect([0, 64, 100, 1_000].map((state) => interval(state, 16))).toEqual([16, 16, 50, 500]);
  expect(interval(1_000, 256)).toBe(1_024);
});
