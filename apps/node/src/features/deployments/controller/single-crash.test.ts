import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { VerdictController } from "./verdicts.js";

const UNIT = "shop-web@1.service";
const PAUSED = { readiness: "starting", sub: "auto-restart" };
const RESTARTED = { readiness: "serving", restarts: 1, recovery: "begun" };
const RECOVERED = { readiness: "stable", restarts: 1 };
const LOOPING = { readiness: "serving", restarts: 2, crashes: { count: 2, settleMs: 40_000 } };

it.each([
  ["in the pause after a crash", [PAUSED], 1],
  ["before it has recovered from a crash", [PAUSED, RESTARTED], 1],
  ["after it has recovered from a crash", [PAUSED, RESTARTED, RECOVERED], 2],
  ["between two crashes of a series", [RESTARTED, LOOPING, RECOVERED], 1],
])("judges a version that is replaced %s", async (_, states, revision) => {
  const world = await startWorld();
  for (const version of [1, 2]) await world.up([service("web", { version })]);

  const { value } = world.view.states.get(UNIT).get("m1");
  for (const fields of states) {
    await world.put("state", `${UNIT}/m1`, { ...value, ...fields });
    await new VerdictController(world).run(world.leadership());
  }

  await world.up([service("web", { version: 3 })]);
  expect((await world.plan({ action: "rollback" })).restores).toBe(revision);
});
