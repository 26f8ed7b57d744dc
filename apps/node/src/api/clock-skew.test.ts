import { expect, it } from "vitest";
import { clockSkew } from "./clock-skew.js";

it.each([
  ["a slow request", 0, 3_000, 1, 0],
  ["a slow response", 0, 1, 3_000, 0],
  ["a clock that is ahead", 2_000, 5, 5, 1_995],
  ["a clock that is behind", -2_000, 5, 5, -1_995],
  ["a clock that is ahead, with a slow request", 2_000, 3_000, 5, 1_995],
])("reports only certain skew for %s", (_, skew, there, back, reported) => {
  const began = there + skew;
  const exchange = { asked: 0, began, ended: began + 700, answered: there + 700 + back };
  expect(clockSkew(exchange)).toBe(reported);
});
