import { withEstimate } from "@flotilla/deploy/internal";
import { expect, it } from "vitest";
import { checkpointText, pauseWarning } from "./checkpoints.js";

const db = { name: "shop_db", machineName: "n1", method: "copy", pause: "freeze", writers: ["db"] };
const planOf = (more = {}) => ({ checkpoint: { revision: 1, data: [db], omitted: [], ...more } });

it("shows a submitted plan as the printed one, although only that has an estimate", () => {
  const printed = planOf({ pauseMs: 300 });
  expect(checkpointText(withEstimate(planOf(), printed))).toBe(checkpointText(printed));
  const other = planOf({ data: [db, { ...db, name: "shop_files" }] });
  expect(withEstimate(other, printed)).toEqual(other);
});

it("warns of a checkpoint's freeze only if it is known to be long", () => {
  expect(pauseWarning(planOf())).toBeUndefined();
  expect(pauseWarning(planOf({ pauseMs: 300 }))).toBeUndefined();
  expect(pauseWarning(planOf({ pauseMs: 6_000 }))).toContain("db does not serve");
  expect(pauseWarning(planOf({ data: [{ ...db, pause: "stop" }] }))).toContain("backup: freeze");
});
