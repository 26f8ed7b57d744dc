import { expect, it } from "vitest";
import { expiredCheckpoints } from "../checkpoints/plan/policy.js";
import { lastWorkedOf } from "./failed-images.js";

/** Each digit is a revision's image. A `!` marks a deployment that failed and never worked. */
function revisionsOf(text: string) {
  return text.split(" ").map(([digest, mark], index) => ({
    revision: index + 1,
    services: [{ service: "web", digest }],
    groups: [],
    changed: ["web"],
    ...(mark && { outcome: "failed", unconfirmed: ["web"] }),
  }));
}

const checkpointOf = (revision: number) => ({ revision, at: revision * 100 });

it.each([
  ["nothing has failed", "1 2", [1], undefined],
  ["a later revision has worked", "1 2! 3", [1, 2], undefined],
  ["the image did not change", "1 1!", [], undefined],
  ["an update has failed", "1 2!", [1], { revision: 1, checkpointAt: 100 }],
  ["its repair has failed too", "1 2! 3!", [1, 2], { revision: 1, checkpointAt: 100 }],
  ["there is no checkpoint", "1 2! 3!", [], { revision: 1 }],
  ["only the repair took a checkpoint", "1 2! 3!", [2], { revision: 2, checkpointAt: 200 }],
  ["a setting had failed before", "1 1! 2!", [2], { revision: 2, checkpointAt: 200 }],
])("finds the way back if %s", (_name, history, saved, expected) => {
  const checkpoints = saved.map(checkpointOf);
  expect(lastWorkedOf({ revisions: revisionsOf(history), checkpoints })).toEqual(expected);
});

it("keeps the checkpoint of the way back, even if its revision has failed", () => {
  const expired = expiredCheckpoints([2, 3].map(checkpointOf), revisionsOf("1 1! 2! 3!"), 1);
  expect(expired).toEqual([checkpointOf(3)]);
});
