import { expect, it } from "vitest";
import { ADMIN, service, startWorld } from "../../../../test/support/deployment-world.js";

it("gives a submission that is repeated while the first is in progress the same result", async () => {
  const world = await startWorld();
  const body = { request: { action: "up", services: [service("web")] } };
  const submit = () => world.deployer.submit("shop", "repeated", body, ADMIN);

  const results = await Promise.all([submit(), submit()]);
  expect(results.map(({ stored }) => stored.record.phase)).toEqual(["running", "running"]);
  expect(world.deployments.list("shop").map(({ id }) => id)).toEqual(["repeated"]);
});
