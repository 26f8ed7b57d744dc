import { expect, it } from "vitest";
import { intervalFactorFor } from "./interval-factor.js";

it("scales the snapshot interval with the state size above 64 MiB, up to four times", () => {
  const mebibytes = [0, 1, 64, 96, 128, 256, 8192];
  expect(mebibytes.map((size) => intervalFactorFor(size * 2 ** 20))).toEqual([
    1, 1, 1, 1.5, 2, 4, 4,
  ]);
});
