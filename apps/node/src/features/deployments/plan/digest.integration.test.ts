import { expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { service } from "../../../../test/support/deployment-world.js";
import { launchOf } from "../../../state/runs/launch.js";

const follower = service("cache", { needs: { db: "started" }, restartsAfter: ["db"] });
const report = service("report", { job: true, lines: "Volume=shop_uploads:/uploads" });
const services = (version: number) => [...shop(version), follower, report, service("proxy")];

const REQUESTS = {
  up: { action: "up", services: services(3) },
  "up with a checkpoint": { action: "up", services: services(3), checkpoint: true },
  rollback: { action: "rollback", revision: 1 },
  "rollback with data": { action: "rollback", revision: 1, data: true },
  restart: { action: "restart" },
  stop: { action: "stop" },
};

async function start() {
  const world = await startCheckpointWorld();
  await world.up(services(1));
  await world.up(services(2), { checkpoint: true });
  return world;
}

/** The reports of a container on its way through a crash loop. */
function crashLoop(launch: string) {
  return [
    { active: "activating", sub: "auto-restart", mainPid: 0, restarts: 1, recovery: "begun" },
    { active: "active", sub: "running", health: "starting", restarts: 1 },
    { active: "active", sub: "running", health: "unhealthy", restarts: 1 },
    { active: "failed", sub: "dead", mainPid: 0, ended: launch },
  ];
}

it("is the same in each state of a crashing container", async () => {
  const world = await start();
  const digests = async () => {
    const all = {};
    for (const [name, request] of Object.entries(REQUESTS)) {
      all[name] = (await world.plan(request)).digest;
    }
    return all;
  };
  const whileHealthy = await digests();

  // The requests replace db, restart cache, and leave proxy alone.
  for (const name of ["db", "cache", "proxy"]) {
    const unit = `shop-${name}@1.service`;
    const { value } = world.view.states.get(unit).get("m1");
    for (const state of crashLoop(launchOf(world.view, unit))) {
      await world.put("state", `${unit}/m1`, { ...value, ...state });
      expect(await digests(), `${name} ${JSON.stringify(state)}`).toEqual(whileHealthy);
    }
    await world.put("state", `${unit}/m1`, value);
  }
});

it("is the same whether a job that writes to the data has finished or not", async () => {
  const world = await start();
  const request = REQUESTS["up with a checkpoint"];
  const writers = ({ checkpoint }) => checkpoint.data.flatMap((data) => data.writers);
  const before = await world.plan(request);
  await world.remove("finished", "shop-report@1.service");
  const after = await world.plan(request);

  expect(writers(after)).not.toEqual(writers(before));
  expect(after.digest).toBe(before.digest);
});

it("differs for each other decision", async () => {
  const world = await start();
  const withCheckpoint = REQUESTS["up with a checkpoint"];
  const requests = [
    REQUESTS.up,
    withCheckpoint,
    { ...withCheckpoint, leaveOut: ["shop_uploads"] },
    { ...withCheckpoint, checkpointPolicy: { keep: 1 } },
    { action: "up", services: services(2) },
    { action: "up", services: shop(3), remove: ["proxy"] },
    { action: "up", services: [...shop(2), follower, report, service("proxy", { replicas: 2 })] },
    REQUESTS.rollback,
    REQUESTS["rollback with data"],
    { ...REQUESTS["rollback with data"], leaveOut: ["shop_uploads"] },
    REQUESTS.stop,
    { action: "stop", services: ["proxy"] },
    { action: "down" },
    { action: "down", volumes: ["shop_db"] },
  ];
  const digests = new Set();
  for (const request of requests) digests.add((await world.plan(request)).digest);
  expect(digests.size).toBe(requests.length);
});
