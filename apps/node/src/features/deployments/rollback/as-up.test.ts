import { describe, expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";

const web = (version: number, more = {}) => service("web", { version, ...more });
const seed = service("seed", { act: "exit" });
const TOOLS = { declared: [{ service: "web" }, { service: "seed", profiles: ["tools"] }] };
const started = ({ events }) => events.filter((one) => one.startsWith("start ")).sort();
const target = async (world) => (await world.plan({ action: "rollback" })).restores;

describe("a service with a profile", () => {
  async function upgraded(removal: object) {
    const world = await startWorld();
    await world.up([web(1), seed], TOOLS);
    await world.deploy(removal);
    await world.up([web(2)]);
    return world;
  }

  it("is not run again after down", async () => {
    const world = await upgraded({ action: "down" });
    const { warnings } = await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start web@1 v1"]);
    expect(warnings).toEqual(["warning: seed is not restored, because its profile is not active"]);
  });

  it("is restored if its profile is active", async () => {
    const world = await upgraded({ action: "down" });
    await world.deploy({ action: "rollback", profiles: ["tools"] });
    expect(started(world)).toEqual(["start seed@1 v1", "start web@1 v1"]);
  });

  it("does not keep the bad version once its container was removed", async () => {
    const world = await upgraded({ action: "start", services: ["web"] });
    await world.deploy({ action: "rm", services: ["seed"] });
    await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start web@1 v1"]);
  });

  it("is rolled back while it runs, and left alone once it is stopped", async () => {
    const world = await startWorld();
    for (const version of [1, 2])
      await world.up([web(version), service("seed", { version })], TOOLS);
    await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start seed@1 v1", "start web@1 v1"]);
    await world.deploy({ action: "stop", services: ["seed"] });
    await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start web@1 v2"]);
    expect(world.files()["shop-seed@1.service"]).toContain("V=1");
  });
});

it("does not repeat a command that has finished and is unchanged", async () => {
  const world = await startWorld();
  await world.up([web(1), seed]);
  await world.up([web(2), seed]);
  await world.deploy({ action: "rollback" });
  expect(started(world)).toEqual(["start web@1 v1"]);
});

it("says in its plan that a service is a job", async () => {
  const world = await startWorld();
  for (const version of [1, 2]) await world.up([web(version), service("migrate", { job: true })]);
  const { services } = await world.plan({ action: "rollback" });
  expect(services.flatMap(({ service, isJob }) => (isJob ? service : []))).toEqual(["migrate"]);
});

it("does not take a recreated service for another version", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  await world.up([web(2)]);
  await world.up([web(2, { recreate: "always" })]);
  expect(await target(world)).toBe(1);
});

it("goes at the pace that the revision has declared", async () => {
  const world = await startWorld();
  const update = { atOnce: 2, healthyMs: 0, deadlineMs: 60_000, revert: true, surge: false };
  await world.up([web(1, { replicas: 2, update })]);
  await world.up([web(2, { replicas: 2, update: { ...update, atOnce: 1 } })]);
  await world.deploy({ action: "rollback" });
  expect(world.view.rollouts.get("shop-web@.service").value.strategy.atOnce).toBe(2);
});

describe("needs --revert-protection", () => {
  const routed = (rule: string, lines = "") =>
    web(1, { lines: `${lines}\n[X-Flotilla]\nIngress=${rule}\n` });

  it.each([
    ["a port", routed("a.test 80", "PublishPort=8080:80"), "web:80"],
    ["a host name", routed("old.test 80"), "old.test"],
    ["a port without a route", web(1, { lines: "PublishPort=8080:80" }), "web:80"],
  ])("for %s that bypasses the password", async (_, open, subject) => {
    const world = await startWorld();
    await world.put("secret", "users", { versions: ["1"], createdAt: 0, updatedAt: 0 });
    await world.up([open]);
    await world.up([routed("a.test 80 basic-auth=users")]);
    const before = world.files();
    const refusal = { consequences: [{ name: `unprotected-route:${subject}` }] };
    await expect(world.deploy({ action: "rollback" })).rejects.toMatchObject(refusal);
    expect(world.files()).toEqual(before);

    await world.deploy({ action: "down" });
    const request = { action: "rollback", revision: 1 };
    await expect(world.deploy(request)).rejects.toMatchObject(refusal);
    const { phase, warnings } = await world.deploy({ ...request, revertProtection: true });
    expect([phase, `${warnings}`]).toEqual(["done", expect.stringContaining("without protection")]);
  });

  it("for a port and an earlier host name at once", async () => {
    const world = await startWorld();
    await world.put("secret", "users", { versions: ["1"], createdAt: 0, updatedAt: 0 });
    await world.up([routed("old.test 80", "PublishPort=8080:80")]);
    await world.up([routed("a.test 80 basic-auth=users")]);
    await expect(world.deploy({ action: "rollback" })).rejects.toMatchObject({
      consequences: [{ name: "unprotected-route:old.test" }, { name: "unprotected-route:web:80" }],
    });
  });

  it.each([
    ["a port", routed("a.test 80", "PublishPort=8080:80"), "web:80", {}],
    ["a host name", routed("old.test 80"), "old.test", {}],
    ["a host name, by force", routed("old.test 80"), "old.test", { forceRevert: true }],
  ])("after a failed update, whose revert would open %s", async (_, open, subject, more) => {
    const world = await startWorld();
    await world.put("secret", "users", { versions: ["1"], createdAt: 0, updatedAt: 0 });
    await world.up([open]);
    const update = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: true, ...more };
    const lines = "[X-Flotilla]\nIngress=a.test 80 basic-auth=users\n";
    const failed = await world.up([web(2, { lines, act: "fail", update })]);
    expect(world.files()["shop-web@1.service"]).not.toMatch(/old\.test|PublishPort/);
    expect(failed.failure).toMatchObject({
      message: expect.stringMatching(/not rolled back.*without protection/),
      hint: expect.stringContaining("rollback --revert-protection"),
    });

    await expect(world.deploy({ action: "rollback" })).rejects.toMatchObject({
      consequences: [{ name: `unprotected-route:${subject}` }],
    });
    expect((await world.deploy({ action: "rollback", revertProtection: true })).phase).toBe("done");
    expect(world.files()["shop-web@1.service"]).toContain("V=1");
  });

  it("but not for a port that is open already, which an up may publish", async () => {
    const world = await startWorld();
    const guarded = (lines: string) => routed("a.test 80 basic-auth=users", lines);
    await world.up([guarded("")]);
    await world.up([guarded("PublishPort=8080:80")]);
    await world.up([guarded("PublishPort=8081:80")]);
    expect((await world.deploy({ action: "rollback" })).phase).toBe("done");
  });

  it.each(["", "PublishPort=127.0.0.1:8080:80"])(
    "but not if the route goes and its port stays closed: %j",
    async (lines) => {
      const world = await startWorld();
      await world.up([web(1, { lines })]);
      await world.up([routed("a.test 80 basic-auth=users")]);
      expect((await world.plan({ action: "rollback" })).warnings).toEqual([]);
    },
  );
});

describe("a service without stored settings", () => {
  const adminer = service("adminer");
  const declared = [
    { service: "web", profiles: [] },
    { service: "adminer", profiles: ["debug"] },
  ];

  it("stays stopped while its profiles are unknown", async () => {
    const world = await startWorld();
    await world.up([web(1), adminer]);
    await world.deploy({ action: "stop", services: ["adminer"] });
    await world.up([web(2)]);
    await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start web@1 v1"]);
  });

  it("is restored if it is the one that has changed", async () => {
    const world = await startWorld();
    for (const version of [1, 2]) await world.up([web(version), adminer]);
    await world.deploy({ action: "stop", services: ["web"] });
    await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start web@1 v1"]);
  });

  it("has the profiles that a later up has stated", async () => {
    const world = await startWorld();
    await world.up([web(1), adminer]);
    await world.deploy({ action: "down" });
    await world.up([web(2)], { declared });
    await world.deploy({ action: "rollback" });
    expect(started(world)).toEqual(["start web@1 v1"]);
  });
});
