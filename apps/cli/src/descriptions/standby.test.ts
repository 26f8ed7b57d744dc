import { expect, it } from "vitest";
import { standbyText } from "./standby.js";

it.each([
  [{ state: "current", lossMs: 9_000 }, "m2, 0.5 s behind"],
  [{ state: "lagging", lossMs: 28_000 }, "m2, lagging, could lose 28 s"],
])("shows the figure that explains %j", (standby, text) => {
  expect(standbyText({ machineName: "m2", lagMs: 500, maxLossMs: 10_000, ...standby })).toBe(text);
});
