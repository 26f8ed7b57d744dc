import { withPins } from "@flotilla/client/internal";
import { withPodContainers } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { service, startWorld, TENANT } from "../../../test/support/deployment-world.js";
import { folderUnit } from "../../../test/support/folder-units.js";
import { ExitController } from "../../engine/exits/exit-controller.js";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { stoppedDependency } from "../../state/ordering/stopped-dependency.js";
import { currentRunOf } from "../../state/runs/run-record.js";
import { Registry } from "../../state/writes/registry.js";
import { planAdoption } from "../projects/adoption.js";

const container = (name: string, lines = "", more = {}) =>
  folderUnit(`${name}.service`, `[Container]\nImage=localhost/base\n${lines}`, more);
const failing = (unit) => ({
  ...unit,
  content: unit.content.replace("V=1 ACT=serve", "V=2 ACT=fail"),
});

/** A pod with the container `web`, and `dump`, which does not start with it. */
function site(more = {}) {
  const containers = Object.entries({ web: "", dump: "StartWithPod=no" }).map(([name, line]) => ({
    file: `${name}.container`,
    content: container(name, `Pod=site.pod\n${line}`).content,
  }));
  const pod = folderUnit("site-pod.service", "[Pod]", more);
  return { ...pod, content: withPodContainers(pod.content, containers) };
}

const launched = ({ view }) =>
  [...view.desired].flatMap(([name, { value }]) => (value.state === "launched" ? name : [])).sort();

describe("a folder's pod", () => {
  const IDLE_DUMP = { onDemandMembers: ["dump"] };

  it("starts, and stops again, a container that does not start with it", async () => {
    const world = await startWorld();
    await world.up([site()]);
    expect(launched(world)).toEqual(["dump.service", "site-pod.service", "web.service"]);

    expect((await world.up([site(IDLE_DUMP)])).phase).toBe("done");
    expect(launched(world)).toEqual(["site-pod.service", "web.service"]);
  });

  it("does not hold a unit back that begins to require a stopped container of it", async () => {
    const world = await startWorld();
    await world.up([site(), container("app")]);

    const app = container("app", "[Unit]\nRequires=dump.service");
    expect((await world.up([site(IDLE_DUMP), app])).phase).toBe("done");
    expect(launched(world)).toEqual(["app.service", "site-pod.service", "web.service"]);
    expect(stoppedDependency("app.service", world.view, world.models)).toBeUndefined();
  });

  it("stops once the folder no longer starts it", async () => {
    const world = await startWorld();
    await world.up([site(IDLE_DUMP)]);
    expect((await world.up([site({ onDemand: true })])).phase).toBe("done");
    expect(launched(world)).toEqual([]);
  });

  it.each(["rollback", "start", "restart"])(
    "starts no container on demand in a %s",
    async (action) => {
      const world = await startWorld();
      await world.up([site(IDLE_DUMP)]);
      await world.up([site(IDLE_DUMP), container("other")]);
      expect((await world.deploy({ action })).phase).toBe("done");
      expect(launched(world)).not.toContain("dump.service");
    },
  );
});

describe("a job that follows its group", () => {
  const FOLLOWER = "[Service]\nType=oneshot\n[X-Fleet]\nMachineOf=app.service";
  const job = (more = {}, lines = "") => container("job", `${FOLLOWER}\n${lines}`, more);

  async function deployed(unit) {
    const world = await startWorld();
    await world.up([container("app"), unit]);
    return world;
  }
  const runsOnce = (world) => currentRunOf(world.view, "job.service").once;

  it("runs once if a command starts it", async () => {
    const world = await deployed(job({ onDemand: true }));
    await world.deploy({ action: "start", services: ["job"] });
    expect(runsOnce(world)).toBe(true);
  });

  it("runs once if a command starts it during a deployment", async () => {
    const onDemand = job({ onDemand: true });
    const world = await deployed(onDemand);
    const services = [container("app"), container("added"), onDemand];
    const { id } = await world.submit({ action: "up", services });
    await new Registry(world).setDesired("job.service", "launched");
    expect(world.info(id).phase).toBe("running");
    expect(currentRunOf(world.view, "job.service")).toMatchObject({ cause: "command", once: true });
  });

  it("runs once if a manager of 0.7.0 has started it", async () => {
    const world = await deployed(job({ onDemand: true }));
    world.more.controllers = () => [new ExitController(world)];
    await world.changeLeader();
    const known = world.view.desired.get("job.service").value;
    await world.put("desired", "job.service", { ...known, state: "launched", run: "old" });
    await world.tick();
    expect(currentRunOf(world.view, "job.service")).toMatchObject({ cause: "unknown", once: true });
  });

  it("runs at each boot once the folder starts it, also after a run by hand", async () => {
    const world = await deployed(job({ onDemand: true }));
    await world.deploy({ action: "start", services: ["job"] });
    expect(runsOnce(world)).toBe(true);

    await world.up([container("app"), job()]);
    expect(launched(world)).toContain("job.service");
    expect(runsOnce(world)).toBe(false);
  });

  it("counts as a service with RemainAfterExit=", async () => {
    const world = await deployed(job({ onDemand: true }, "[Service]\nRemainAfterExit=yes"));
    await world.deploy({ action: "start", services: ["job"] });
    expect(launched(world)).toContain("job.service");
    expect(runsOnce(world)).toBe(false);
  });
});

it("restores a unit that has failed after it was stopped with a removed job", async () => {
  const world = await startWorld();
  const migrate = container("migrate", "[Service]\nType=oneshot", { onDemand: true });
  await world.up([migrate, container("app", "[Unit]\nRequires=migrate.service")]);
  const files = world.files();

  const { failure } = await world.up([failing(container("app"))], { retire: ["migrate"] });
  expect(failure.message).toMatch(/it was rolled back$/);
  expect([world.files(), launched(world)]).toEqual([files, ["app.service"]]);
});

it("does not hold an unchanged unit back if its job begins to require one that is stopped", async () => {
  const ONESHOT = "[Service]\nType=oneshot";
  const app = container("app", "[Unit]\nRequires=prepare.service");
  const job = (name: string, lines = "") =>
    container(name, `${ONESHOT}\n${lines}`, { onDemand: true });
  const world = await startWorld();
  await world.up([app, job("prepare"), container("migrate", ONESHOT)]);

  const prepare = job("prepare", "[Unit]\nRequires=migrate.service");
  expect((await world.up([app, prepare, job("migrate")])).phase).toBe("done");
  expect(launched(world)).toEqual(["app.service"]);
  expect(stoppedDependency("app.service", world.view, world.models)).toBeUndefined();
});

it("updates the instances of a template in turn, and stops at the first that fails", async () => {
  const world = await startWorld();
  const instances = [container("web@1"), container("web@2")];
  await world.up(instances);
  const before = world.view.units.get("web@2.service").modRevision;

  expect((await world.up(instances.map(failing))).phase).toBe("failed");
  expect(world.view.units.get("web@2.service").modRevision).toBe(before);
});

describe("the name of a folder", () => {
  it("is closed to a Compose file, also of a limited caller, until it is destroyed", async () => {
    const world = await startWorld();
    await world.up([container("db")]);
    const request = { action: "up", services: [service("web")] };
    await expect(world.plan(request, TENANT)).rejects.toThrow("a folder of units has that name");

    await world.deploy({ action: "down", folder: true });
    expect((await world.deploy(request)).phase).toBe("done");
    await expect(world.up([container("db")])).rejects.toThrow("a Compose project has that name");
  });

  it.each([
    { action: "down" },
    { action: "down", scope: {} },
    { action: "stop", scope: { active: ["db"] } },
    { action: "rm", scope: { active: ["db"] } },
  ])("does not let a Compose project's %j reach it", async (request) => {
    const world = await startWorld();
    await world.up([container("db")]);
    await expect(world.deploy(request)).rejects.toThrow("shop is a folder of units");
    expect(launched(world)).toEqual(["db.service"]);
  });

  it("stays the folder's if something else creates the project before its adoption", async () => {
    const world = await startWorld();
    const { unit, content } = container("db");
    await world.put("unit", unit, { content, hash: "0".repeat(40) });
    await world.writer.create(["shop"]);
    expect(world.ownership.project("shop").isFolder).toBe(true);
  });

  it("gets the volume of a folder that was destroyed", async () => {
    const world = await startWorld();
    await world.writer.create(["before"], undefined, ["before"]);
    await world.writer.assign([{ project: "before", kind: "volume", name: "rows" }]);
    const { unit, content } = container("db", "Volume=rows:/data");
    await world.put("unit", unit, { content, hash: "0".repeat(40) });

    const { assignments } = planAdoption(world);
    expect(assignments).toEqual([{ project: "shop", kind: "volume", name: "rows" }]);
  });

  it("may be that of a project which has only a record", async () => {
    const world = await startWorld();
    await world.writer.create(["shop"]);
    expect((await world.up([container("db")])).phase).toBe("done");
    expect(world.ownership.project("shop").isFolder).toBe(true);
  });

  it("does not get a volume that only a limited caller's unit mounts", async () => {
    const world = await startWorld();
    await world.writer.create(["shop"], undefined, ["shop"]);
    await world.writer.assign([{ project: "shop", kind: "unit", name: "shop-db" }]);
    const { unit, content } = container("shop-db", "Volume=rows:/data");
    const confined = withPins(content, { [CONFINED_PIN]: "required" });
    await world.put("unit", unit, { content: confined, hash: "0".repeat(40) });
    expect(planAdoption(world).assignments).toEqual([]);
  });

  it("gives a project of that name none of its units or volumes", async () => {
    const world = await startWorld();
    await world.writer.create(["shop"]);
    const { unit, content } = container("db", "Volume=rows:/data");
    await world.put("unit", unit, { content, hash: "0".repeat(40) });

    expect(planAdoption(world).assignments).toEqual([]);
    expect((await world.plan({ action: "down" })).services).toEqual([]);
  });
});
