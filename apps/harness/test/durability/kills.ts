import { expect } from "vitest";
import { chooseSeed, seededRandom } from "../../src/process/random.js";
import { killSoak } from "../../src/soak/kill-soak.js";
import { temporaryDirectory } from "../support.js";

/** Kills random members under load, then checks every acknowledged write. */
export async function expectNoLoss(kills: number): Promise<void> {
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
