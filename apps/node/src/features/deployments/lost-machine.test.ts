import { expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";

const FILES = "shop-files@1.service";
const files = (version = 1) => service("files", { version, lines: "[X-Flotilla]\nMachine=m2" });
const web = (version: number) => service("web", { version });

/** `files` can run only on m2, which is down. */
async function startWithLostMachine() {
  const world = await startWorld();
  await world.up([files(), web(1)]);
  await world.put("schedule", FILES, { machine: "m2", reason: "" });
  // The simulated machine reports every unit in each tick.
  const lose = async () => void (await world.remove("state", `${FILES}/m1`));
  async function deploy(request: object) {
    await lose();
    const { id, plan } = await world.submit(request);
    return { ...(await world.finish(id, lose)), plan };
  }
  return { ...world, deploy };
}

it("updates and rolls back a service while another waits for its machine", async () => {
  const { deploy, events } = await startWithLostMachine();
  const { phase, undone } = await deploy({ action: "up", services: [files(), web(2)] });
  expect(phase).toBe("done");
  expect(undone).toMatchObject([{ name: "unreachable:shop-files-1", class: "leaves-undone" }]);
  expect(events).toContain("up web@1 v2");
  expect((await deploy({ action: "rollback" })).phase).toBe("done");
});

it.each([
  ["nothing", [files(), web(1)]],
  ["that service", [files(2), web(2)]],
])("fails for a service without a machine if the up changes %s", async (_, services) => {
  const { deploy } = await startWithLostMachine();
  expect((await deploy({ action: "up", services })).failure.message).toMatch(/cannot be placed/);
});

it("fails for a service that loses its machine after its own wait", async () => {
  const world = await startWorld();
  const slow = service("db", { act: "migrate", lines: "Volume=shop_data:/data" });
  await world.up([files()]);
  const { id } = await world.submit({ action: "up", services: [slow, files()] });
  const { failure } = await world.finish(id, async () => {
    if (world.info(id).services.find((one) => one.service === "files").state !== "done") return;
    await world.put("schedule", FILES, { machine: "m2", reason: "" });
    await world.remove("state", `${FILES}/m1`);
  });
  expect(failure?.message).toMatch(/shop-files-1 cannot be placed/);
});

/** `db` has failed over from m2, which is down and may still run it. */
async function startAfterFailover() {
  const world = await startWorld();
  await world.up([service("db"), web(1)]);
  await world.put("roster", "m2", { name: "m2", ip: "10.0.0.2", downSince: 1e9 });
  const from = [{ machine: "m2", cause: "machine-down", reason: "", at: 1e9 }];
  await world.put("departure", "shop-db@1.service", { from });
  await world.put(
    "desired",
    "shop-db@1.service",
    world.view.desired.get("shop-db@1.service").value,
  );
  const undoneBy = async (request: object) => {
    const { phase, undone } = await world.deploy(request);
    expect(phase).toBe("done");
    return undone.map(({ name }) => name);
  };
  return { ...world, undoneBy };
}

const MAY_RUN = ["may-still-run:shop-db-1"];

it.each([
  [{ action: "stop" }, MAY_RUN],
  [{ action: "down", services: ["db"] }, MAY_RUN],
  [{ action: "up", services: [web(1)], remove: ["db"] }, MAY_RUN],
  [{ action: "stop", services: ["web"] }, []],
  [{ action: "restart" }, []],
])("records what %o leaves undone after a failover", async (request, expected) => {
  const { undoneBy } = await startAfterFailover();
  expect(await undoneBy(request)).toEqual(expected);
});

it("removes the units in a down, and repeats its record until the machine has been back", async () => {
  const { undoneBy, files, put } = await startAfterFailover();
  for (let count = 0; count < 7; count++) {
    expect(await undoneBy({ action: "down" })).toEqual(MAY_RUN);
    expect(files()).toEqual({});
  }
  await put("roster", "m2", { name: "m2", ip: "10.0.0.2", downSince: Date.now() + 1 });
  expect(await undoneBy({ action: "down" })).toEqual([]);
});
