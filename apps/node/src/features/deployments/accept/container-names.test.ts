import { oneOffSection } from "@flotilla/client";
import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { fenceFor } from "../../../state/units/unit-resolver.js";
import { Registry } from "../../../state/writes/registry.js";
import { containerNameFence } from "./container-names.js";

async function startDocker() {
  const world = await startWorld();
  const registry = new Registry(world);
  // The first one stands for ingress, which has no route to guard here.
  const resolvers = [{ fence: () => undefined }, { fence: containerNameFence(world) }];
  function create(stem: string, name: string, { project, isTemporary = false } = {}) {
    const content = [
      ...oneOffSection({ command: "docker", name, isTemporary }),
      "[Container]\nImage=localhost/base\nEnvironment=V=1 ACT=exit\n",
    ].join("\n");
    const unit = `${stem}.service`;
    const fencing = fenceFor(resolvers, [{ name: unit, content }], { project });
    return registry.putUnit(unit, content, "launched", { replace: false, fencing });
  }
  return { world, create };
}

it("gives a name to one of the containers that ask for it at once", async () => {
  const { world, create } = await startDocker();
  const results = await Promise.allSettled(["a", "b", "c"].map((stem) => create(stem, "twin")));
  const refusal = expect.stringMatching(/^the container name "\/twin" is already in use by/);
  expect(results.flatMap(({ reason }) => reason?.message ?? [])).toEqual([refusal, refusal]);
  const [winner, ...others] = world.view.units.keys();
  expect(others).toEqual([]);
  // A request that is sent again is no rival of itself.
  await create(winner.replace(".service", ""), "twin");
});

it("counts the containers of services, but not those that the caller cannot see", async () => {
  const { world, create } = await startDocker();
  await world.up([service("web")]);
  await world.put("owner", "unit/shop-web", { project: "shop" });
  await expect(create("a", "shop-web-1")).rejects.toThrow("already in use");
  await expect(create("shop-a", "shop-web-1", { project: "shop" })).rejects.toThrow("in use");
  await create("blog-a", "shop-web-1", { project: "blog" });
});

it("frees the name of a container with --rm once it has exited", async () => {
  const { world, create } = await startDocker();
  await create("a", "brief", { isTemporary: true });
  await expect(create("b", "brief")).rejects.toThrow("already in use");
  for (let ticks = 0; ticks < 2; ticks++) await world.tick();
  await create("b", "brief");
});
