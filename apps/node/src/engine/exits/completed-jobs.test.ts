import { expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";
import { CompletedJobsController } from "./completed-jobs.js";

const UNIT = "shop-web@1.service";
const completedJobs = { launch: "hash/run", jobs: { "migrate.service": "hash" } };

it("keeps a machine's report of completed jobs until the unit is destroyed", async () => {
  const world = await startWorld();
  const { view } = world;
  await world.up([service("web")]);
  const [machine, state] = [...view.states.get(UNIT)][0];
  await world.put("state", `${UNIT}/${machine}`, { ...state.value, completedJobs });
  world.more.controllers = () => [new CompletedJobsController(world)];
  await world.changeLeader();
  await world.tick();
  expect(view.records.completedJobs.get(UNIT)?.value).toEqual(completedJobs);

  await world.put("state", `${UNIT}/${machine}`, state.value);
  await world.tick();
  expect(view.records.completedJobs.get(UNIT)?.value).toEqual(completedJobs);

  await world.deploy({ action: "down" });
  await world.tick();
  expect(view.records.completedJobs.size).toBe(0);
});
