import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { deployedGroups } from "../../projects/index.js";
import { expiredCheckpoints } from "../checkpoints/plan/policy.js";
import { failedImages, lastWorkedOf } from "./way-back.js";

const STAYS_FAILED = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: false, surge: false };

/** Each digit is the image of an `up`. A `!` marks one that fails. */
async function deployed(history: string) {
  const world = await startWorld();
  for (const [version, [image, mark]] of history.split(" ").entries()) {
    world.tags.base = digestOf(image);
    await world.put("image", world.tags.base, { platforms: [], size: 1 });
    await world.up([
      service("web", { version, act: mark ? "fail" : "serve", update: STAYS_FAILED }),
    ]);
  }
  return { revisions: await world.revisions.known("shop"), groups: deployedGroups("shop", world) };
}

const checkpointOf = (revision: number) => ({ revision, at: revision * 100 });

it.each([
  ["1 2! 3", ["2"]],
  ["1 1!", []],
])("needs no way back after %s", async (history, bad) => {
  const { revisions, groups } = await deployed(history);
  expect(lastWorkedOf(revisions, groups, [checkpointOf(1)])).toBeUndefined();
  expect([...failedImages(revisions)]).toEqual(bad.map(digestOf));
});

it("returns to the last good release, or to the next checkpoint, and keeps that", async () => {
  const { revisions, groups } = await deployed("1 2! 3! 4!");
  const wayBack = (...saved) => lastWorkedOf(revisions, groups, saved.map(checkpointOf));
  expect(wayBack()).toEqual({ revision: 1 });
  expect(wayBack(1, 2)).toEqual({ revision: 1, checkpointAt: 100 });
  expect(wayBack(2, 3)).toEqual({ revision: 2, checkpointAt: 200 });
  expect(expiredCheckpoints([2, 3].map(checkpointOf), revisions, 1)).toEqual([checkpointOf(3)]);
});
