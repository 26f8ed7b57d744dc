import { expect, it } from "vitest";
import { lastUpdateOf } from "./last-update.js";
import { replacedImages } from "./replaced-images.js";

const checkpoint = { at: 5 };
const failed = { outcome: "failed", bad: ["web"] };
const web = (digest, image = "registry.example/web:1") => ({ service: "web", image, digest });
const up = (digest, facts = {}) => ({
  cause: "up",
  services: [web(digest)],
  changed: ["web"],
  ...facts,
});
const rollback = (restores, digest, facts = {}) =>
  up(digest, { cause: "rollback", restores, ...facts });
const numbered = (revisions) => revisions.map((one, index) => ({ ...one, revision: index + 1 }));
const read = (revisions, deployments = []) =>
  lastUpdateOf({ project: "shop", revisions: numbered(revisions), deployments });

const first = up("a", { checkpoint });
const withData = { revision: 1, dataAt: 5 };
const undo = rollback(1, "a", { withData: true });

it.for([
  ["an up that has pulled it", [first, up("b")], "updated", withData],
  ["one without a checkpoint", [up("a"), up("b")], "updated", { revision: 1 }],
  ["a failure", [first, up("b", failed)], "failed", withData],
  ["a crash afterwards", [first, up("b", { bad: ["web"] })], "crashed", withData],
  ["no sign of life", [first, up("b", { unconfirmed: ["web"] })], "unconfirmed", withData],
  ["a second failure", [first, up("b", failed), up("b", failed)], "failed", withData],
  ["a fix of its settings", [first, up("b", failed), up("b")], "updated", withData],
  ["a revert", [first, up("b", { ...failed, reverted: ["web"] })], "failed", withData],
  ["no change", [up("a"), up("b", { ...failed, isVoid: true })], "failed", undefined],
  [
    "a later one that has changed nothing",
    [first, up("b"), up("c", { ...failed, isVoid: true })],
    "updated",
    withData,
  ],
  ["a rollback of the code", [first, up("b", failed), rollback(1, "a")], "rolled-back", withData],
  ["no data to restore", [up("a"), up("b"), rollback(1, "a")], "rolled-back", undefined],
  ["an Undo", [first, up("b", failed), undo], "undone", undefined],
  ["an Undo after the code", [first, up("b"), rollback(1, "a"), undo], "undone", undefined],
  [
    "an Undo that leaves data out",
    [first, up("b"), { ...undo, notRestored: ["shop_media"] }],
    "partly-undone",
    undefined,
  ],
  [
    "a failed Undo",
    [first, up("b"), rollback(1, "a", { ...failed, isVoid: true })],
    "rollback-failed",
    withData,
  ],
  [
    "a return to its data",
    [first, up("b"), undo, rollback(2, "b", { withData: true })],
    "updated",
    withData,
  ],
  [
    "a return to its data, and a rollback of the code",
    [first, up("b"), undo, rollback(2, "b", { withData: true }), rollback(1, "a")],
    "rolled-back",
    withData,
  ],
  [
    "an Undo to the data of an earlier failure",
    [
      first,
      up("b", { ...failed, checkpoint: { at: 9 } }),
      up("c", failed),
      rollback(2, "b", { withData: true, bad: ["web"] }),
    ],
    "failed",
    withData,
  ],
])("describes an update with %s", ([, revisions, state, undo]) => {
  const update = read(revisions);
  expect([update.state, update.undo]).toEqual([state, undo]);
});

it("keeps an update failed if a rollback has taken back only the image that failed", () => {
  const both = (digest, ofJob) => ({
    services: [web(digest), { ...web(ofJob), service: "job" }],
  });
  const update = read([
    up("a", { ...both("a", "x"), checkpoint }),
    up("b", { ...both("b", "y"), outcome: "failed", bad: ["job"] }),
    rollback(1, "b", both("b", "x")),
  ]);
  expect([update.state, update.undo]).toEqual(["failed", withData]);
});

it("finds no update in a change of settings, or in a rollback", () => {
  expect(read([up("a"), up("a")])).toBeUndefined();
  expect(read([up("b"), rollback(1, "a")])).toBeUndefined();
});

it("counts the later deployments that Undo reverts, but no repetition", () => {
  expect(read([first, up("b"), up("b", { changed: [] }), up("b")]).laterChanges).toBe(1);
});

it("offers no Undo before the checkpoint is taken, or during a rollback", () => {
  const updating = read([up("a"), up("b")], [{ revision: 2, phase: "running", data: "applying" }]);
  expect([updating.state, updating.undo]).toEqual(["updating", undefined]);
  const active = { revision: 3, restores: 1, phase: "running" };
  const undoing = read([first, up("b"), rollback(1, "a")], [active]);
  expect([undoing.state, undoing.undo]).toEqual(["rolling-back", undefined]);
});

it("returns to the checkpoint from before the first of several failures, while that exists", () => {
  const later = [up("b", { ...failed, checkpoint: { at: 9 } }), up("c", failed)];
  const lastWorked = { revision: 1, checkpointAt: 5 };
  const deployments = [{ revision: 3, phase: "failed", lastWorked }];
  expect(read([first, ...later], deployments).undo).toEqual({ ...withData, includesEarlier: true });
  expect(read([up("a"), ...later], deployments).undo).toEqual({ revision: 2, dataAt: 9 });
});

it("names a new tag, and compares with the image that a revert has left", () => {
  const next = { services: [web("b", "registry.example/web:2")] };
  const all = numbered([up("a"), up("b", { ...next, reverted: ["web"] }), up("b", next)]);
  expect(replacedImages(all[2], all)).toMatchObject([
    { services: ["web"], versions: { from: { label: "web:1" }, to: { label: "web:2" } } },
  ]);
});
