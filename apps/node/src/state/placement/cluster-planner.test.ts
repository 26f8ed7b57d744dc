import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { ClusterPlanner } from "./cluster-planner.js";

/** The units are placed on m2, which is down. Each has the given lines of [X-Fleet]. */
async function onLostMachine(units: Record<string, string>) {
  const { view, models, put } = await startImageState("m1");
  for (const [name, rules] of Object.entries(units)) {
    const unit = `${name}.service`;
    const content = `[Service]\nExecStart=/bin/sleep 9\n[X-Fleet]\n${rules}\n`;
    await put("unit", unit, { content, hash: name });
    await put("desired", unit, { state: "launched" });
    await put("schedule", unit, { machine: "m2", reason: "" });
  }
  const planner = new ClusterPlanner(view, models);
  const unscheduled = () => {
    const { actions } = planner.current().plan();
    return actions.flatMap(({ type, unit }) => (type === "unschedule" ? unit : [])).sort();
  };
  return { put, unscheduled };
}

const UNITS = {
  db: "MachineID=m2",
  seed: "MachineOf=db.service",
  report: "MachineOf=seed.service",
  web: "",
  sidekick: "MachineOf=web.service",
};

it("keeps the followers of a unit that waits for its machine", async () => {
  const { unscheduled } = await onLostMachine(UNITS);
  expect(unscheduled()).toEqual(["sidekick.service", "web.service"]);
});

it("lets them go when that unit no longer waits", async () => {
  const { put, unscheduled } = await onLostMachine(UNITS);
  expect(unscheduled()).not.toContain("report.service");
  await put("desired", "db.service", { state: "inactive" });
  expect(unscheduled()).toEqual(
    Object.keys(UNITS)
      .map((name) => `${name}.service`)
      .sort(),
  );
});
