// A service with `max_replicas_per_node: 1` on one machine, whose first replica has finished.

import { describe, expect, it } from "vitest";
import { launchOf } from "../src/state/runs/launch.js";
import { startLostDataWorld } from "./support/lost-data-world.js";

const [FIRST, SECOND] = ["shop-web@1.service", "shop-web@2.service"];
const LINES = ["[X-Fleet]\nConflicts=shop-web@*.service", "[X-Compose]\nProject=shop\nService=web"];
const PLACED = { machine: "m1", reason: "" };

describe.each([
  ["exited", (launch) => ({ exited: launch })],
  ["failed", (launch) => ({ lastRun: { launch, exit: { code: 1, failed: true } } })],
])("a replica that has %s", (_, endOf) => {
  it.each([
    ["started", { run: "again" }, [`unschedule ${FIRST}`]],
    ["stopped", { state: "loaded" }, []],
  ])("leaves its machine to a sibling, also when it is %s", async (_, request, expected) => {
    const world = await startLostDataWorld();
    const actions = () =>
      world.planner
        .current()
        .plan()
        .actions.map(({ type, unit }) => `${type} ${unit}`);
    await world.reset("m1");
    for (const unit of [FIRST, SECOND]) await world.unit(unit, [], LINES);
    await world.put("schedule", FIRST, PLACED);
    expect(actions()).toEqual([]);

    await world.put("desired", FIRST, { state: "launched", ...endOf(launchOf(world.view, FIRST)) });
    expect(actions()).toEqual([`schedule ${SECOND}`]);

    await world.put("schedule", SECOND, PLACED);
    await world.put("desired", FIRST, { ...world.value("desired", FIRST), ...request });
    expect(actions()).toEqual(expected);
  });
});
