import { expect, it } from "vitest";
import { undoOf } from "./undo.js";

const DAY_MS = 86_400_000;
const at = 30 * DAY_MS;
const recent = { revision: 1, checkpointAt: at - DAY_MS };
const old = { revision: 1, checkpointAt: at - 8 * DAY_MS };
const own = { revision: 2, dataAt: at };
const earlier = { revision: 1, includesEarlier: true };

it.each([
  ["changed nothing", { revision: undefined, checkpointOf: undefined }, undefined],
  ["has no checkpoint", { checkpointOf: undefined }, { revision: 2 }],
  ["has a checkpoint", {}, own],
  ["followed a recent failure", { lastWorked: recent }, { ...earlier, dataAt: at - DAY_MS }],
  ["succeeded long after a failure", { lastWorked: old }, own],
  [
    "failed long after a failure",
    { phase: "failed", lastWorked: old },
    { ...earlier, dataAt: old.checkpointAt },
  ],
  ["has the only checkpoint", { phase: "failed", lastWorked: { revision: 1 } }, own],
  [
    "followed a failure, without any checkpoint",
    { checkpointOf: undefined, lastWorked: { revision: 1 } },
    earlier,
  ],
])("undoes an update that %s", (_name, facts, expected) => {
  expect(undoOf({ at, phase: "done", revision: 3, checkpointOf: 2, ...facts })).toEqual(expected);
});
