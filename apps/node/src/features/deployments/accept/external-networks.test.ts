import { NETWORK_RECORD_SUFFIX } from "@flotilla/client/internal/docker";
import { describe, expect, it } from "vitest";
import { ADMIN, service, startWorld, TENANT } from "../../../../test/support/deployment-world.js";

const MISSING = "the external network proxy does not exist";
const RECORD = { versions: ["1"], createdAt: 0, updatedAt: 0 };
const external = { network: ["proxy", "unused"] };
const web = service("web", { lines: "Network=proxy" });

async function start(granted = ["proxy"]) {
  const world = await startWorld();
  await world.writer.create(["shop"]);
  await world.writer.changeGrants("shop", { grant: { networks: granted } });
  const plan = (caller) =>
    world.deployer.plan("shop", { action: "up", services: [web], external }, caller);
  return { ...world, plan };
}

describe.each([
  ["an admin", ADMIN],
  ["a limited caller", TENANT],
])("the up of %s", (_, caller) => {
  it("is refused until its external network is created", async () => {
    const world = await start();
    await expect(world.plan(caller)).rejects.toMatchObject({
      message: expect.stringContaining(MISSING),
      hint: expect.stringContaining("flotilla docker network create proxy"),
    });
    await world.put("config", `proxy${NETWORK_RECORD_SUFFIX}`, RECORD);
    await expect(world.plan(caller)).resolves.toBeDefined();
  });
});

it("does not tell a limited caller whether another's network exists", async () => {
  const world = await start([]);
  expect(await world.plan(TENANT).then(() => "", String)).not.toContain(MISSING);
});

it("refuses a rollback to an external network that is gone", async () => {
  const { store, keys, view, ...world } = await start();
  await world.put("config", `proxy${NETWORK_RECORD_SUFFIX}`, RECORD);
  await world.up([web], { external });
  await world.up([service("web")]);
  const { revision } = await store.delete(keys.of("config", `proxy${NETWORK_RECORD_SUFFIX}`));
  await view.reaches(revision);
  await expect(world.deploy({ action: "rollback" })).rejects.toThrow(MISSING);
});
