import { expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";

it("a rollback with data stops nothing if a machine cannot get an image", async () => {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  await world.deploy({ action: "up", services: shop(2), checkpoint: true });
  const desired = () => [...world.view.desired].map(([name, { value }]) => [name, value.state]);
  const before = desired();

  let asked: unknown;
  world.effects.prepareUpdate = (runs, { cause }) => {
    asked ??= { cause, desired: desired(), units: runs.map(({ unit }) => unit) };
    const { unit } = runs[0];
    return { type: "refused", unit, cause: "image", reason: `${unit} cannot pull` };
  };
  const { phase, failure } = await world.deploy({ action: "rollback", data: true });

  expect(asked).toEqual({
    cause: "restore",
    desired: before,
    units: expect.arrayContaining(["shop-web@1.service"]),
  });
  expect([phase, failure.message]).toEqual(["failed", expect.stringContaining("cannot pull")]);
  expect(desired()).toEqual(before);
});

it("a rollback with data does not wait for the start that it undoes", async () => {
  const world = await startCheckpointWorld();
  await world.up(shop(1));
  await world.deploy({ action: "up", services: shop(2), checkpoint: true });
  const web = "shop-web@1.service";
  const [[machine, { value: state }]] = world.view.states.get(web);
  const starting = { ...state, readiness: "starting", startedAt: 2 };
  await world.put("state", `${web}/${machine}`, starting);
  await world.put("replacement", `${web}/${machine}`, { cause: "update", startedAt: 1 });

  let asked: string[] | undefined;
  world.effects.prepareUpdate = (runs) => {
    asked ??= runs.map(({ unit }) => unit);
    return { type: "ready" };
  };
  await world.deploy({ action: "rollback", data: true });

  expect(asked).toContain("shop-db@1.service");
  expect(asked).not.toContain(web);
});
