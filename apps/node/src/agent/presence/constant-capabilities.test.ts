import { expect, it } from "vitest";
import { withConstantCapabilities } from "./constant-capabilities.js";

it.each([
  [[], true, 29],
  [[], false, 41],
  [["containers"], true, 35],
  [["containers", "trust"], false, 47],
])("completes %j, on a worker: %s, to %i capabilities", (ofFeatures, isWorker, count) => {
  const all = withConstantCapabilities(ofFeatures, { isWorker });
  expect(all).toEqual([...new Set(all)].sort());
  expect(all).toHaveLength(count);
  expect(all.includes("deployments")).toBe(!isWorker);
  expect(all.includes("quadlet-keys")).toBe(ofFeatures.length > 0);
});
