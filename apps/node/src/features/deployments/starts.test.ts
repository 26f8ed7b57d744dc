import { describe, expect, it } from "vitest";
import { pod, service, startWorld } from "../../../test/support/deployment-world.js";
import { IdlePodController } from "./controller/idle-pods.js";
import { deploymentFindings } from "./findings.js";

const NO_WAIT = { until: "started" };
const DATA = "Volume=shop_data:/data";
const desired = (world, name) => world.view.desired.get(`shop-${name}@1.service`).value.state;

async function pass(world, ticks = 5) {
  for (let tick = 0; tick < ticks; tick++) await world.tick();
}

describe("an up that does not wait", () => {
  const slow = (version) => service("web", { version, act: "migrate", lines: DATA });

  it("has nothing to do while its containers are not healthy yet", async () => {
    const world = await startWorld();
    await world.up([slow(1)], NO_WAIT);
    const request = { action: "up", services: [slow(1)] };
    expect((await world.plan({ ...request, ...NO_WAIT })).settled).toBe(true);
    expect((await world.plan(request)).settled).toBe(false);
  });

  it("has nothing to do while its update is monitored", async () => {
    const world = await startWorld();
    await world.up([service("web", { lines: DATA })]);
    await world.up([slow(2)], NO_WAIT);
    expect(world.view.rollouts.get("shop-web@.service").value.phase).toBe("running");

    const plan = (wanted) => world.plan({ action: "up", services: [wanted], ...NO_WAIT });
    expect((await plan(slow(2))).settled).toBe(true);
    expect((await plan(slow(3))).settled).toBe(false);
    expect((await plan(service("web", { lines: DATA }))).settled).toBe(false);
  });

  it("leaves a finding if its update is rolled back later, until the next up", async () => {
    const world = await startWorld();
    await world.up([service("web")]);
    const broken = service("web", { version: 2, act: "migrate" });
    expect((await world.up([broken], NO_WAIT)).phase).toBe("done");
    await pass(world, 10);
    expect(deploymentFindings(world)).toMatchObject([
      { code: "service-update-failed", what: expect.stringMatching(/web.*rolled back.*unhealthy/) },
    ]);

    expect((await world.plan({ action: "up", services: [service("web")] })).settled).toBe(false);
    await world.up([service("web")]);
    expect(deploymentFindings(world)).toEqual([]);

    // An `up` that waits reports its own failure.
    await world.up([broken]);
    expect(deploymentFindings(world)).toEqual([]);
  });
});

describe("a failed up", () => {
  it.each([
    ["stops a container whose program cannot be executed", "typo", "loaded"],
    ["leaves a program that crashes to its restart policy", "crash", "launched"],
  ])("%s", async (_title, act, state) => {
    const world = await startWorld();
    const services = [service("db"), service("web", { act })];
    const { id } = await world.submit({ action: "up", services, deadlineMs: 8_000 });
    const { phase } = await world.finish(id);

    expect(phase).toBe("failed");
    expect([desired(world, "db"), desired(world, "web")]).toEqual(["launched", state]);
  });
});

describe("a pod with a published port", () => {
  async function startPod() {
    const world = await startWorld();
    world.more.controllers = () => [new IdlePodController(world)];
    await world.changeLeader();
    await world.up([pod({ vpn: {}, app: {} }, "PublishPort=8080:80\n")]);
    return world;
  }
  const states = (world) => ["vpn-pod", "vpn", "app"].map((name) => desired(world, name));

  it("stops with its last container, and starts with the first", async () => {
    const world = await startPod();
    await world.deploy({ action: "stop", services: ["vpn"] });
    await pass(world);
    expect(states(world)).toEqual(["launched", "loaded", "launched"]);

    await world.deploy({ action: "stop" });
    await pass(world);
    expect(states(world)).toEqual(["loaded", "loaded", "loaded"]);

    await world.deploy({ action: "start", services: ["vpn"] });
    await pass(world);
    expect(states(world)).toEqual(["launched", "launched", "loaded"]);
  });

  it("also starts for a container that no deployment launches", async () => {
    const world = await startPod();
    await world.deploy({ action: "stop" });
    await pass(world);
    expect(desired(world, "vpn-pod")).toBe("loaded");

    await world.put("desired", "shop-app@1.service", { state: "launched", run: "direct" });
    await pass(world);
    expect(states(world)).toEqual(["launched", "loaded", "launched"]);
  });
});
