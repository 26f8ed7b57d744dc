import { expect, it } from "vitest";
import { choicesOf, stepsOf, warningsOf } from "./update-plan.js";

const db = { name: "shop_db", method: "copy", pause: "freeze", writers: ["db"] };
const planOf = (checkpoint, more = {}) => ({
  containers: [],
  warnings: [],
  checkpoint: { data: [db], omitted: [], ...checkpoint },
  ...more,
});

it("shows the writers that a checkpoint pauses, and warns if they do not serve", () => {
  expect(stepsOf(planOf({ pauseMs: 41_200 }))).toEqual([
    "Take a checkpoint, with a pause of about 42 s",
  ]);
  expect(choicesOf(planOf({}))).toEqual([
    { key: "shop_db", label: "shop_db", detail: "pauses db meanwhile" },
  ]);
  const warning = [expect.stringContaining("db does not serve")];
  expect(warningsOf(planOf({ pauseMs: 41_200 }))).toEqual(warning);
  expect(warningsOf(planOf({ data: [{ ...db, pause: "stop" }] }))).toEqual(warning);
  expect(warningsOf(planOf({ pauseMs: 300 }))).toEqual([]);
});

it("names the data of bind mounts as their user does", () => {
  const plan = planOf({
    data: [{ ...db, name: "shop.bind.media", path: "/srv/media" }],
    omitted: [{ name: "shop.bind.app.py", reason: "it is only read" }],
    offers: [{ name: "/srv/media", reason: "it has 120 GiB" }],
  });
  expect(choicesOf(plan)).toMatchObject([{ label: "/srv/media", warning: "it has 120 GiB" }]);
  expect(stepsOf(plan)).toContain("Leave out app.py of shop: it is only read");
});

it("says why no checkpoint is taken", () => {
  expect(stepsOf(planOf({ data: [], reason: "the project has no data" }))).toEqual([
    "Take no checkpoint: the project has no data",
  ]);
});

it("lists what an undo restores, and gives containers Docker's names", () => {
  const containers = [
    { action: "replace", name: "web-1", containerName: "shop-web-1" },
    { action: "stop", name: "db-1" },
  ];
  const plan = planOf(
    { pauseMs: 9_000 },
    { containers, restoresData: { data: [db], omitted: [] } },
  );
  expect(stepsOf(plan)).toEqual(["Restore shop_db", "Replace shop-web-1", "Stop db-1"]);
  expect(warningsOf(plan)).toEqual([]);
});
