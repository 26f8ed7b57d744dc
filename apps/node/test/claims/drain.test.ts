import { expect, it } from "vitest";
import { StandbyController } from "../../src/features/standby/controller/standby-controller.js";
import { startLostDataWorld } from "../support/lost-data-world.js";

it("moves a standby volume off a drained machine only after a deployment, and says so", async () => {
  const world = await startLostDataWorld();
  const { view, put } = world;
  await world.reset("m1", "m2");
  await world.unit("db@1.service", ["data"], ["VolumePolicy=data standby=yes max-loss=10s"]);
  await world.volume("data", "m1");
  await world.standby("data", "m2", 0);
  await put("machine", "m1", { ...view.machines.get("m1").value, availability: "draining" });
  // The record is that of an earlier release, which lists no claims.
  const task = { service: "db", unit: "db@.service", action: "update", deadlineMs: 1, step: 0 };
  const deployment = { action: "up", author: "", at: 0, warnings: [] };
  await put("deployment", "shop/1", {
    ...deployment,
    phase: "running",
    tasks: [{ ...task, state: "applying" }],
  });
  const moves = async () => {
    await new StandbyController(world).run(view.engine.createRevision);
    return view.records.volumeMove.size;
  };

  expect(await moves()).toBe(0);
  expect(world.findings().map(({ what }) => what)).toContain(
    "its move off m1 waits for the up of project shop",
  );
  await put("deployment", "shop/1", { ...deployment, phase: "done" });
  expect(await moves()).toBe(1);
});

it("moves a standby volume off a drained machine only after its running job", async () => {
  const world = await startLostDataWorld();
  const { view, put } = world;
  const job = "dump@1.service";
  await world.reset("m1", "m2");
  const policy = "VolumePolicy=data standby=yes max-loss=10s";
  await world.unit(job, ["data"], [policy, "[Service]", "Type=oneshot"]);
  await world.volume("data", "m1");
  await world.standby("data", "m2", 0);
  await put("schedule", job, { machine: "m1", reason: "" });
  await put("machine", "m1", { ...view.machines.get("m1").value, availability: "draining" });
  const movesIf = async (state: object) => {
    const loaded = { hash: "", launched: true, load: "loaded", restarts: 0, changedAt: 0 };
    await put("state", `${job}/m1`, { ...loaded, ...state });
    await new StandbyController(world).run(view.engine.createRevision);
    return view.records.volumeMove.size;
  };

  expect(await movesIf({ active: "activating", sub: "start", mainPid: 7 })).toBe(0);
  expect(await movesIf({ active: "inactive", sub: "dead", mainPid: 0 })).toBe(1);
});
