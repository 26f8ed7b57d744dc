import { oneOffSection } from "@flotilla/client/internal";
import { describe, expect, it } from "vitest";
import { pod, service, startWorld } from "../../../../test/support/deployment-world.js";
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

describe("a fixed name", () => {
  const NAMED = "[Unit]\nDescription=Compose service db of project shop, named notes-db";
  const REFUSAL = "cannot give service db a second container: only one can have the name notes-db";
  const db = (more = {}) => service("db", { lines: NAMED, ...more });

  /** Resolves to the most containers that have existed at once during an `up`. */
  async function peakOf(world, services) {
    const { id } = await world.submit({ action: "up", services });
    let peak = 0;
    const { phase } = await world.finish(id, async () => {
      const files = Object.entries(world.files()).filter(([name]) => /@\d/.test(name));
      peak = Math.max(peak, files.filter(([, text]) => text.includes("notes-db")).length);
    });
    expect(phase).toBe("done");
    return peak;
  }

  it("keeps a deployment from adding a second container, also in a pod", async () => {
    const world = await startWorld();
    await expect(world.up([db({ replicas: 2 })])).rejects.toThrow(REFUSAL);
    await world.up([db()]);
    const before = world.files();
    const request = { action: "up", services: [db({ replicas: 2, scaled: true })] };
    await expect(world.plan(request)).rejects.toThrow(REFUSAL);
    await expect(world.deploy(request)).rejects.toThrow(REFUSAL);

    const instances = ["shop-app-pod@1.service", "shop-app-pod@2.service"];
    const pods = { ...pod({ app: {}, side: { lines: "ContainerName=side" } }), instances };
    await expect(world.up([db(), pods])).rejects.toThrow("only one can have the name side");
    expect(world.files()).toEqual(before);
  });

  it("gets no extra container in a start-first update", async () => {
    const world = await startWorld();
    const update = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: true, surge: true };
    await world.up([db({ update })]);
    expect(await peakOf(world, [db({ update, version: 2 })])).toBe(1);
  });

  it("is given to a service only after its surplus replicas are gone", async () => {
    const world = await startWorld();
    await world.up([service("db", { replicas: 3 })]);
    expect(await peakOf(world, [db({ version: 2 })])).toBe(1);
  });

  it("lets the replicas that an earlier release has made be updated and removed", async () => {
    const world = await startWorld();
    await world.up([db()]);
    const content = world.files()["shop-db@1.service"];
    await new Registry(world).putUnit("shop-db@2.service", content, "launched", { replace: false });
    await expect(world.up([db({ replicas: 3 })])).rejects.toThrow(REFUSAL);
    expect((await world.up([db({ replicas: 2, version: 2 })])).phase).toBe("done");
    expect((await world.up([db({ version: 2 })])).phase).toBe("done");
  });

  it.each([
    { name: "db", count: 1 },
    { name: "%p", count: 1 },
    { name: "db-%i", count: 3 },
    { name: "db-%H", count: 3 },
  ])("lets $count of three instances with the name $name start", async ({ name, count }) => {
    const world = await startWorld();
    const resolvers = [{ fence: containerNameFence(world) }];
    const content = `[Container]\nImage=localhost/base\nContainerName=${name}\n`;
    const starts = ["db@1.service", "db@2.service", "db@x.service"].map((unit) => {
      const fencing = fenceFor(resolvers, [{ name: unit, content }]);
      return new Registry(world).putUnit(unit, content, "launched", { replace: false, fencing });
    });
    const refusals = (await Promise.allSettled(starts)).flatMap(({ reason }) => reason?.hint ?? []);
    expect(refusals).toEqual(Array(3 - count).fill(expect.stringContaining("put %i in its")));
    expect(world.view.units.size).toBe(count);
  });
});
