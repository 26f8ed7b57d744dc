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
  const { phase, plan } = await deploy({ action: "up", services: [files(), web(2)] });
  expect(phase).toBe("done");
  expect(plan.warnings).toEqual([expect.stringContaining("files-1, because m2 is down")]);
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
