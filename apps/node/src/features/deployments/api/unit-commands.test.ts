import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { ADMIN, service, startWorld } from "../../../../test/support/deployment-world.js";
import { deployRemovals, deployUnitChange } from "./unit-commands.js";

const WEB = "shop-web@.service";
const replica = (number: number) => `shop-web@${number}.service`;
const STRATEGY = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, canaries: 0, revert: true };

async function startShop(replicas = 2, others = [service("db")], needs = {}) {
  const world = await startWorld();
  await world.up([service("web", { replicas, needs }), ...others]);
  const call = { caller: ADMIN, signal: new AbortController().signal };

  /** Waits for a command and its deployment, while the cluster works. */
  async function settle(result) {
    let isSettled = false;
    result.finally(() => (isSettled = true)).catch(() => {});
    while (!isSettled) await world.tick().then(() => setImmediate());
    await world.finish(world.deployments.list("shop").at(-1).id);
    return result;
  }
  const command = (...changes) =>
    settle(Promise.all(changes.map((change) => deployUnitChange(change, call, world))));
  const destroy = (units, resolvers = []) =>
    settle(deployRemovals("shop", units, call, { ...world, resolvers }));
  const newest = async () => (await world.revisions.known("shop")).at(-1);
  const replicasIn = ({ services }) => services.find((each) => each.service === "web")?.replicas;
  return { world, command, destroy, newest, replicas: async () => replicasIn(await newest()) };
}

it.each([
  [{ type: "scale", unit: WEB, count: 4 }, 4],
  [{ type: "put", unit: replica(3), desired: "launched" }, 3],
  [{ type: "destroy", unit: replica(1) }, 1],
])("records %j as a revision of its author", async (change, count) => {
  const { command, newest, replicas } = await startShop();
  await command(change);
  expect(await newest()).toMatchObject({ revision: 2, cause: "up", author: "admin" });
  expect(await replicas()).toBe(count);
});

it("refuses another unit that names a deployed service, and so would replace its units", async () => {
  const { world, command } = await startShop();
  const files = world.files();
  const content = "[Container]\nImage=localhost/tool\n[X-Compose]\nProject=shop\nService=web\n";
  const change = { type: "put", unit: "shop-tool.service", content, desired: "inactive" };
  await expect(command(change)).rejects.toThrow(`the service web has the unit ${WEB}`);
  expect(world.files()).toEqual(files);
});

it("queues concurrent commands, and removes a service with its last unit", async () => {
  const { world, command, newest } = await startShop();
  await command(...[replica(1), replica(2)].map((unit) => ({ type: "destroy", unit })));
  await command({ type: "destroy", unit: WEB });
  expect(Object.keys(world.files()).filter((name) => name.includes("web"))).toEqual([]);
  expect((await newest()).services.map((each) => each.service)).toEqual(["db"]);
});

it("destroys replicas and a whole service in one deployment, which one rollback undoes", async () => {
  const { world, destroy, newest } = await startShop(3);
  const files = world.files();
  const units = [replica(2), replica(3), "shop-db@.service", "shop-db@1.service"];
  expect(await destroy([...units, replica(9), "other.service"])).toEqual(units);
  expect(Object.keys(world.files()).sort()).toEqual([WEB, replica(1)]);
  expect((await newest()).revision).toBe(2);

  await world.deploy({ action: "rollback" });
  expect(world.files()).toEqual(files);
});

it("destroys replicas although a dependency among them is down, and starts nothing", async () => {
  const { world, destroy } = await startShop(2, [service("db", { replicas: 2 })], {
    db: "healthy",
  });
  await world.deploy({ action: "stop", services: ["db"] });
  const units = [replica(2), "shop-db@2.service"];
  expect(await destroy(units)).toEqual(units);
  expect(world.view.desired.get("shop-db@1.service").value.state).toBe("loaded");
});

it("destroys replicas although a dependency among them is unhealthy", async () => {
  const db = (act: string) => service("db", { replicas: 2, act, recreate: "always" });
  const { world, destroy } = await startShop(2, [db("serve")], { db: "healthy" });
  await world.deploy({ action: "down", services: ["db"] });
  await world.up([db("crash")], { until: "launched", partial: true });
  const units = [replica(2), "shop-db@2.service"];
  expect(await destroy(units)).toEqual(units);
});

it("destroys nothing unless the consequences for all units are accepted", async () => {
  const { world, destroy } = await startShop();
  const files = world.files();
  const opened = { name: "opens:/admin", class: "opens-access", message: "/admin becomes public" };
  const resolver = { consequences: (gone) => (gone.length === 2 ? [opened] : []) };
  await expect(destroy([replica(1), replica(2)], [resolver])).rejects.toMatchObject({
    code: "not-accepted",
  });
  expect(world.files()).toEqual(files);
});

it("removes and adds a job's schedule by deployments", async () => {
  const unit = "shop-job.timer";
  const content =
    "[Timer]\nOnCalendar=2199-01-01\nUnit=shop-job@1.service\n[X-Compose]\nProject=shop\nService=job\n";
  const job = service("job", { job: true, timer: { unit, content } });
  const { world, command } = await startShop(1, [job]);
  const files = world.files();
  await command({ type: "destroy", unit });
  expect(Object.keys(files).filter((name) => !world.view.units.has(name))).toEqual([unit]);

  await command({ type: "put", unit, content, desired: "launched" });
  expect([world.files(), world.view.desired.get(unit).value.state]).toEqual([files, "launched"]);
  expect(world.events.filter((event) => event.includes("job"))).toEqual([]);
  const revisions = await world.revisions.known("shop");
  expect(revisions.map(({ cause }) => cause)).toEqual(["up", "up", "up"]);
});

it("deploys an edited file, and a rollback restores the earlier one", async () => {
  const { world, command } = await startShop();
  const { content } = service("web", { version: 2 });
  const [result] = await command({ type: "rollout", unit: WEB, content, strategy: STRATEGY });
  expect(result.hasRollout).toBe(true);
  expect(world.files()[replica(2)]).toContain("V=2");
  await world.deploy({ action: "rollback" });
  expect(world.files()[replica(2)]).toContain("V=1");
});

it("edits a replica only if it is the service's only one", async () => {
  const { content } = service("web", { version: 2 });
  const edit = { type: "put", unit: replica(1), content, desired: "launched" };
  await expect((await startShop(2)).command(edit)).rejects.toThrow("cannot change shop-web@1");

  const { world, command } = await startShop(1);
  await command(edit);
  expect(world.files()[replica(1)]).toContain("V=2");
});

it("leaves state, and units outside projects, to the route", async () => {
  const { world, command, destroy, newest } = await startShop();
  const policy = { min: 1, max: 5, cpu: 50, intervalMs: 1, upWindowMs: 0, downWindowMs: 0 };
  await world.put("autoscaler", WEB, { policy, decisions: [] });
  const results = await command(
    { type: "scale", unit: WEB, count: 3 },
    { type: "put", unit: replica(1), desired: "loaded" },
    { type: "put", unit: "own.service", content: "[Service]\nExecStart=/bin/true\n" },
  );
  expect(results).toEqual([undefined, undefined, undefined]);
  expect(await destroy([replica(1), replica(2)])).toEqual([]);
  expect((await newest()).revision).toBe(1);
});
