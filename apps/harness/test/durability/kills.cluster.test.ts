import { PATIENCE } from "@flotilla/test-support";
import { byDepth } from "@flotilla/test-support/campaign";
import { expect, it } from "vitest";
import { chooseSeed, seededRandom } from "../../src/process/random.js";
import { killSoak } from "../../src/soak/kill-soak.js";
import { temporaryDirectory } from "../support.js";

/** Kills random members under load, then checks every acknowledged write. */
async function expectNoLoss(kills: number): Promise<void> {
  const seed = chooseSeed();
  console.log(`SEED=${seed}`);
  const result = await killSoak({
    directory: temporaryDirectory(),
    kills,
    random: seededRandom(seed),
  });
  expect(result.lost).toEqual([]);
  expect(result.twice).toEqual([]);
  expect(result.acknowledged).toBeGreaterThan(100);
  expect(result.hashes).toHaveLength(3);
  expect(new Set(result.hashes.map(({ hash }) => hash)).size).toBe(1);
}

const KILLS = byDepth({ small: 4, full: 12 });
const timeout = byDepth({ small: 180_000, full: 360_000 }) * PATIENCE;

it(`loses no acknowledged write and applies none twice in ${KILLS} kills`, { timeout }, () =>
  expectNoLoss(KILLS),
);
