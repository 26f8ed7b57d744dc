import { byDepth, campaignSeed } from "@flotilla/test-support/campaign";
import { expect, it } from "vitest";
import { LIMIT, simulate } from "./spawn.js";

const SEED = `--seed=${campaignSeed()}`;
const EXTENT = byDepth({ small: "--seeds=10", full: "--seconds=540" });

it(`keeps its promises with ${SEED} ${EXTENT}`, LIMIT, async () => {
  // The last seed runs to its end. Shrinking has no bound, so it is left to a run with --seed.
  const { status, text } = await simulate([SEED, EXTENT, "--no-shrink"]);
  expect(status, text).toBe(0);
});

it(`runs scheduled jobs once for each elapse with ${SEED}`, LIMIT, async () => {
  const { status, text } = await simulate(["--timers", SEED, "--seeds=10", "--no-shrink"]);
  expect(status, text).toBe(0);
});

it(`survives failing releases with ${SEED}`, LIMIT, async () => {
  const seeds = byDepth({ small: "--seeds=4", full: "--seeds=40" });
  const { status, text } = await simulate(["--releases", SEED, seeds, "--no-shrink"]);
  expect(status, text).toBe(0);
});

it(`leaves a folder as its first start would with ${SEED}`, LIMIT, async () => {
  const seeds = byDepth({ small: "--seeds=4", full: "--seeds=40" });
  const { status, text } = await simulate(["--folders", SEED, seeds, "--no-shrink"]);
  expect(status, text).toBe(0);
});
