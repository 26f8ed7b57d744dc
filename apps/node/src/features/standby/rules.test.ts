import { expect, it } from "vitest";
import { isParentRefused, mayBeLastCopy } from "./rules.js";

it.each([
  ["btrfs receive: ERROR: cannot find parent subvolume", 1, true],
  ["btrfs receive: ERROR: clone: did not find source subvol", 1, true],
  ["btrfs receive: ERROR: failed to clone extents to f: Invalid argument", 1, false],
  ["btrfs receive: ERROR: failed to clone extents to f: Invalid argument", 2, true],
  ["btrfs receive: ERROR: writing to f failed: No space left on device", 5, false],
  ["the transfer has stalled", 5, false],
])("after %j, %i times, sends a full snapshot: %s", (error, failures, expected) => {
  expect(isParentRefused({ error, failures })).toBe(expected);
});

const restored = { isRestored: true };
const lost = { isRestored: true, isPrimaryUp: false };

it.each([
  ["the copy in effect", {}, {}, false],
  ["a copy that was moved or failed over", { id: "new", epoch: 3 }, {}, false],
  ["a replaced copy", { id: "new", epoch: 3, replacedIn: 3 }, {}, true],
  ["a copy that was replaced before a move", { id: "new", epoch: 4, replacedIn: 3 }, {}, true],
  [
    "a replaced copy that the machine has",
    { id: "new", replacedIn: 3 },
    { hasSource: true },
    false,
  ],
  ["the copy that replaced another", { replacedIn: 2 }, {}, false],
  ["a copy that a restored cluster has replaced", { id: "new" }, restored, true],
  ["a copy that a restored cluster has", {}, restored, false],
  ["a lost copy that a restored cluster can promote", {}, lost, false],
  [
    "a lost copy whose standby a restored cluster does not know",
    {},
    { ...lost, machine: "c" },
    true,
  ],
])("decides whether to keep the snapshot of %s", (_, home, facts, expected) => {
  const state = {
    home: { machine: "a", id: "old", epoch: 2, ...home },
    progress: { writesUntil: 0, shipped: { machine: "b", snapshot: "s", at: 0 } },
  };
  const all = { machine: "b", isPrimaryUp: true, isRestored: false, ...facts };
  expect(mayBeLastCopy(state, { copy: "old", epoch: 2 }, all)).toBe(expected);
});
