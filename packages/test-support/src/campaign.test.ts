import { expect, it, vi } from "vitest";
import { byDepth, campaignSeed, sampleOf } from "./campaign.js";

const FAULTS = ["kill", "full disk", "power loss"];

function runWith(depth: string | undefined, seed: number): void {
  vi.stubEnv("TEST_DEPTH", depth);
  vi.stubEnv("TEST_SEED", String(seed));
  vi.stubEnv("SEED", undefined);
}

it("the default depth samples each choice in turn, and the seed rotates them", () => {
  const sample = () => [0, 1, 2, 3].flatMap((position) => sampleOf(FAULTS, position));
  runWith(undefined, 3);
  expect(byDepth({ small: 5, full: 50 })).toBe(5);
  expect(sample()).toEqual(["kill", "full disk", "power loss", "kill"]);
  runWith("small", 4);
  expect(sample()).toEqual(["full disk", "power loss", "kill", "full disk"]);
});

it("the full depth has all choices", () => {
  runWith("full", 3);
  expect(byDepth({ small: 5, full: 50 })).toBe(50);
  expect(sampleOf(FAULTS, 1)).toEqual(FAULTS);
});

it("SEED repeats a failure, whatever the run's seed is", () => {
  runWith("small", 3);
  vi.stubEnv("SEED", "17");
  expect(campaignSeed()).toBe(17);
});
