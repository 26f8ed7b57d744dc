import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { pod, service, startWorld } from "../../../test/support/deployment-world.js";
import { Binder } from "../volumes/controller/binder.js";
import { refuseSplitPod } from "../volumes/pod-homes.js";
import { DEFAULT_UPDATE } from "./plan/project-state.js";

const STICKY = "[X-Flotilla]\nSticky=yes\n";
const DATA = "Volume=/srv/db:/data";
const homeOn = (machine: string) => ({ machine, machineName: machine });
const needs = { migrate: "completed" };
const migrate = (version: number, act = "serve") => service("migrate", { job: true, version, act });

describe("a service that joins or leaves a pod", () => {
  const shapes = {
    alone: [service("web", { needs }), service("side")],
    together: [pod({ web: { needs }, side: {} })],
    // The pod comes first, and only the service that leaves it waits for the job.
    late: [pod({ web: {}, side: { needs } })],
    split: [service("web"), service("side", { needs })],
  };

  it.each([
    ["alone", "together"],
    ["together", "alone"],
    ["late", "split"],
  ])("keeps running from %s to %s until its job has completed", async (from, to) => {
    const world = await startWorld();
    await world.up([migrate(1), ...shapes[from]]);
    expect((await world.up([...shapes[to], migrate(2, "fail")])).phase).toBe("failed");
    expect(world.events.filter((one) => /web|side/.test(one))).toEqual([]);

    expect((await world.up([...shapes[to], migrate(3)])).phase).toBe("done");
    const order = world.events.filter((one) => /^up migrate|^(stop|up) web@/.test(one));
    expect(order).toEqual(["up migrate@1 v3", "stop web@1", "up web@1 v1"]);
  });

  const bad = { version: 2, act: "fail" };
  const [web, side, other] = ["web", "side", "other"].map((name) => service(name));
  it.each([
    ["leaves", [pod({ web: {}, side: {} })], [service("web", bad), side]],
    ["is left alone", [pod({ web: {}, side: {} })], [service("web", bad)]],
    ["leaves a service that works", [pod({ web: {}, side: {} })], [web, service("side", bad)]],
    ["forms a pod", [web, side], [pod({ web: {}, side: bad })]],
    ["joins a pod", [pod({ web: {}, other: {} }), side], [pod({ web: {}, other: {}, side: bad })]],
    [
      "moves to a pod that exists",
      [pod({ web: {}, side: {} }), pod({ other: {}, third: {} })],
      [service("web", bad), pod({ other: {}, third: {}, side: {} })],
    ],
    ["changes pods", [pod({ web: {}, side: {} }), other], [web, pod({ other: {}, side: bad })]],
  ])("returns to its previous shape and version if it %s and fails", async (_, from, to) => {
    const world = await startWorld();
    await world.up(from);
    const files = world.files();
    const { phase, failure, versions } = await world.up(to);
    expect(phase).toBe("failed");
    expect(failure.message).toMatch(/; it was rolled back$/);
    expect(world.files()).toEqual(files);
    expect(versions.filter((one) => one.version === "new" || one.status !== "healthy")).toEqual([]);
    expect(versions).toContainEqual(expect.objectContaining({ version: "previous" }));
  });

  it("takes one replica at a time out of a pod that it has failed to join", async () => {
    const world = await startWorld();
    const instances = [1, 2].map((number) => `shop-web-pod@${number}.service`);
    await world.up([{ ...pod({ web: {}, other: {} }), instances }, side]);
    await world.up([{ ...pod({ web: {}, other: {}, side: bad }), instances }]);
    expect(world.events).toContain("up side@1 v1");
    const order = world.events.filter((one) => /^(stop|up) web@/.test(one)).join();
    expect(order).toMatch(/^(stop web@(\d),up web@\2 v1,?)+$/);
  });

  it("loses its new schedule when it returns to its pod", async () => {
    const world = await startWorld();
    await world.up([pod({ web: {}, report: { job: true } })]);
    const content = `[Timer]\nOnCalendar=daily\nUnit=shop-report@1.service\n[X-Compose]\nProject=shop\nService=report\n`;
    const report = service("report", { job: true, timer: { unit: "shop-report.timer", content } });
    const files = world.files();
    expect((await world.up([report, service("web", bad)])).phase).toBe("failed");
    expect(world.files()).toEqual(files);
  });

  it("does not start a stopped container when it returns to its previous shape", async () => {
    const world = await startWorld();
    await world.up([pod({ web: {}, side: {} })]);
    await world.deploy({ action: "stop", services: ["side"] });
    await world.up([service("web", bad)]);
    await world.tick();
    expect(world.events.filter((one) => /^up (web|side)@/.test(one))).toEqual(["up web@1 v1"]);
  });

  it("keeps its new shape after a failure if its updates are not rolled back", async () => {
    const world = await startWorld();
    await world.up([pod({ web: {}, side: {} })]);
    const update = { ...DEFAULT_UPDATE, revert: false };
    const { versions } = await world.up([service("web", { ...bad, update })]);
    expect(versions).toMatchObject([{ service: "web", version: "new", status: "failed" }]);
  });

  it("is recreated with the pod's other containers, as the plan says", async () => {
    const world = await startWorld();
    await world.up([service("web")]);
    for (const members of [{ side: {} }, { side: {}, third: {} }, { third: {} }]) {
      const { plan } = await world.up([pod({ web: {}, ...members })]);
      expect(plan.services).toMatchObject([{ service: "web", changed: ["its pod"] }]);
      expect(plan.containers).toContainEqual(
        expect.objectContaining({ name: "web-1", action: "replace" }),
      );
      expect(world.events).toContain("start web@1 v1");
    }
    const { plan } = await world.up([pod({ web: {}, third: { version: 2 } })]);
    expect(plan.services[0].changed).not.toContain("its pod");
  });

  it("is not recreated with --no-recreate, which then cannot add the new service", async () => {
    const world = await startWorld();
    const kept = (members: object) => [{ ...pod(members), recreate: "never" }];
    await world.up([service("web")]);
    await expect(world.up(kept({ web: {}, side: {} }))).rejects.toThrow(
      "cannot start side without",
    );
    await world.up(kept({ web: {}, side: {} }), { inactive: ["side"] });
    expect(world.events).toEqual([]);
    await world.up([pod({ web: {}, side: {} })]);
    const three = kept({ web: {}, side: {}, third: {} });
    await expect(world.up(three)).rejects.toThrow("cannot start third without");
  });

  it("is not scaled down with --no-recreate, and says so", async () => {
    const world = await startWorld();
    await world.up([service("web", { replicas: 2 }), side]);
    await expect(world.up([{ ...pod({ web: {}, side: {} }), recreate: "never" }])).rejects.toThrow(
      "cannot scale web without",
    );
  });

  it("stays on its machine", async () => {
    const world = await startWorld();
    await world.up([service("web")]);
    const m1 = world.view.machines.get("m1").value;
    await world.put("machine", "m2", { ...m1, id: "m2", name: "m2" });
    await world.put("schedule", "shop-web@1.service", { machine: "m2", reason: "" });
    await world.up([pod({ web: {}, side: {} })], { until: "started", deadlineMs: 5_000 });
    expect(world.view.schedule.get("shop-web-pod@1.service").value.machine).toBe("m2");
  });

  it.each([false, true])("keeps the machine of its data (down in between: %s)", async (isDown) => {
    const world = await startWorld();
    const binder = new Binder({ ...world, log: pino({ level: "silent" }) });
    world.more.controllers = () => [binder];
    await world.changeLeader();
    const home = (unit: string) => world.view.records.sticky.get(`shop-${unit}.service`)?.value;
    const alone = service("db", { lines: `${DATA}\n${STICKY}` });
    async function change(wanted, more = {}) {
      if (isDown) await world.deploy({ action: "down" });
      expect((await world.up([wanted], more)).phase).toBe("done");
    }
    await world.up([alone]);
    await world.put("sticky", "shop-db@1.service", homeOn("m2"));
    await change(pod({ db: { lines: DATA }, side: {} }, STICKY));
    expect(home("db-pod@1")).toEqual(homeOn("m2"));

    await world.put("sticky", "shop-db-pod@1.service", homeOn("m3"));
    await change(alone);
    expect(home("db@1")).toEqual(homeOn("m3"));
  });

  it.each([
    ["m9", "volume shop_side is on m9, which is down"],
    ["m2", "volume shop_db is on m1, but shop_side is on m2"],
  ])("stops nothing if the pod could not reach a volume on %s", async (machine, reason) => {
    const world = await startWorld();
    const [db, side] = ["db", "side"].map((name) => ({ lines: `Volume=shop_${name}:/data` }));
    await world.up([service("db", db), service("side", side)]);
    await world.put("machine", "m2", { ...world.view.machines.get("m1").value, id: "m2" });
    await world.put("volume", "shop_db", { ...homeOn("m1"), id: "1".repeat(16) });
    await world.put("volume", "shop_side", { ...homeOn(machine), id: "2".repeat(16) });
    await expect(world.up([pod({ db, side })])).rejects.toThrow(reason);
    expect(world.events).toEqual([]);
  });

  it("is refused if another service of the pod keeps data elsewhere", async () => {
    const world = await startWorld();
    world.resolvers.push(async (request) => refuseSplitPod(request, world.view) ?? {});
    await world.put("sticky", "shop-db@1.service", homeOn("m1"));
    await world.put("sticky", "shop-side@1.service", homeOn("m2"));
    const both = pod({ db: { lines: DATA }, side: { lines: DATA } }, STICKY);
    await expect(world.up([both])).rejects.toMatchObject({
      message: expect.stringContaining("keeps data on m2"),
      hint: expect.stringContaining("flotilla volume move --unit shop-side@1.service m1"),
    });
  });
});

describe("the other services of a pod that a service leaves", () => {
  const declared = ["vpn", "app", "other"].map((service) => ({ service }));
  const started = ({ events }) => events.filter((one) => one.startsWith("start ")).sort();
  async function deployed() {
    const world = await startWorld();
    await world.up([pod({ vpn: {}, app: {}, other: {} })]);
    return world;
  }

  it.each([
    ["an orphan's pod", [service("web")], { declared, remove: ["vpn"] }, "app, other"],
    ["the pod", [service("app")], { declared }, "other, vpn"],
    ["the pod, without a list of services", [service("app")], { partial: true }, "vpn"],
    ["a container", [pod({ vpn: {}, other: {} })], { declared }, "app"],
  ])("are not removed by a request that would remove %s", async (_, services, more, lost) => {
    const world = await deployed();
    await expect(world.up(services, more)).rejects.toMatchObject({
      message: expect.stringContaining(`without removing ${lost}:`),
    });
  });

  it("are removed once the file no longer has them", async () => {
    const world = await deployed();
    await world.up([service("app")], { declared: [{ service: "app" }], partial: true });
    expect(Object.keys(world.files()).sort()).toEqual(["shop-app@.service", "shop-app@1.service"]);
  });

  it.each([
    [["other"], [pod({ vpn: {}, other: {} })], ["app@1", "vpn-pod@1", "vpn@1"]],
    [["other"], [service("vpn"), service("other")], ["app@1", "vpn@1"]],
    [["vpn", "other"], [pod({ vpn: {}, other: {} })], ["app@1"]],
  ])("run or stay stopped as before, after a stop of %s", async (services, rest, running) => {
    const world = await deployed();
    await world.deploy({ action: "stop", services });
    const more = { declared, inactive: ["vpn", "other"] };
    expect((await world.up([service("app"), ...rest], more)).phase).toBe("done");
    await world.tick();
    expect(started(world)).toEqual(running.map((one) => `start ${one} v1`).sort());
    expect(world.files()).toHaveProperty(["shop-other@1.service"]);
  });

  it("survive a rollback that does not select them", async () => {
    const world = await startWorld();
    const more = { declared: [{ service: "other", profiles: ["debug"] }, { service: "vpn" }] };
    await world.up([service("vpn"), service("other")], more);
    await world.up([pod({ vpn: {}, other: {} })], more);
    await world.deploy({ action: "stop", services: ["other"] });
    expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
    expect(started(world)).toEqual(["start vpn@1 v1"]);
    expect(world.files()).toHaveProperty(["shop-other@1.service"]);
  });
});
