import { withPodContainers } from "@flotilla/units/internal";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { IMAGE, service, startWorld } from "../../../../test/support/deployment-world.js";

const shape = fc.record({
  version: fc.constantFrom(1, 1, 2),
  replicas: fc.constantFrom(1, 1, 2, 0),
  lines: fc.constantFrom("", "", "Volume=shop_data:/data"),
  recreate: fc.constantFrom(undefined, undefined, undefined, "always", "never"),
});
const step = fc.record({
  a: shape,
  b: shape,
  relation: fc.constantFrom("none", "follower", "pod", "pod", "absent"),
  image: fc.constantFrom("1", "1", "2"),
  stopped: fc.constantFrom([], [], ["a"], ["b"]),
});

function servicesOf({ a, b, relation }) {
  if (relation === "absent") return [service("a", a)];
  if (relation !== "pod") {
    const more = relation === "follower" && { needs: { a: "started" }, restartsAfter: ["a"] };
    return [service("a", a), service("b", { ...b, ...more })];
  }
  const containers = Object.entries({ a, b }).map(([name, one]) => ({
    file: `shop-${name}@.container`,
    content: service(name, one).content.replace("Network=shop_default", "Pod=shop-a@.pod"),
  }));
  const pod = "[Pod]\nNetwork=shop_default\n[X-Compose]\nProject=shop\nService=a\n";
  return [{ ...service("a-pod", a), content: withPodContainers(pod, containers) }];
}

it.each([1, 2])(
  "runs exactly the plan that it shows (seed %i)",
  { timeout: 120_000 },
  async (seed) => {
    const world = await startWorld();
    const containers = () =>
      new Map(
        [...world.view.units]
          .filter(([name]) => /^shop-[ab]@\d/.test(name))
          .map(([name, { value }]) => {
            const { mainPid = 0 } = world.view.states.get(name)?.get("m1").value ?? {};
            return [name, { hash: value.hash, mainPid }];
          }),
      );
    for (const one of await fc.sample(step, { seed, numRuns: 12 })) {
      world.tags.base = IMAGE.replaceAll("1", one.image);
      await world.deploy({ action: "stop", services: one.stopped });
      const before = containers();
      const request = { action: "up", services: servicesOf(one), remove: ["b"] };
      const plan = await world.plan(request).catch((error) => {
        expect(error.message).toMatch(/^cannot (add replicas of|start|scale) . without recreating/);
      });
      if (plan === undefined) continue;
      const context = JSON.stringify(one);
      expect(
        (await world.deploy(request, { expected: plan.digest })).failure,
        context,
      ).toBeUndefined();
      // The last restart is not awaited.
      await world.tick();
      const after = containers();
      const effects = [...new Set([...before.keys(), ...after.keys()])].flatMap((unit) => {
        const [had, has] = [before.get(unit), after.get(unit)];
        if (!had || !has) return [[unit, had ? "remove" : "create"]];
        if (had.hash !== has.hash) return [[unit, "replace"]];
        return had.mainPid === has.mainPid ? [] : [[unit, had.mainPid ? "restart" : "start"]];
      });
      const listed = plan.containers.map(({ unit, action }) => [unit, action]);
      expect(Object.fromEntries(listed), context).toEqual(Object.fromEntries(effects));
      for (const row of plan.services.filter(({ action }) => action === "create")) {
        expect(before.has(`shop-${row.service}@1.service`), context).toBe(false);
      }
    }
  },
);
