import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { awaitsOtherMove } from "../../state/ordering/move-order.js";
import { DrainController } from "./drain-controller.js";

/** web needs db. Both run on m2, and so does `other`. */
async function start() {
  const cluster = await startBackupState();
  await cluster.unit("web", "", "WaitFor=db.service healthy");
  await cluster.unit("db", "Volume=data:/data");
  await cluster.unit("other", "");
  const awaits = (...names) =>
    awaitsOtherMove(
      names.map((name) => `${name}.service`),
      cluster.view,
      cluster.models,
    );
  return { ...cluster, awaits };
}

it("moves a service and its dependency one after the other, unless they move together", async () => {
  const { put, remove, awaits } = await start();
  expect([awaits("web"), awaits("db")]).toEqual([false, false]);

  await put("volumeMove", "1", { to: "m3", units: ["db.service"], volumes: [] });
  expect([awaits("web"), awaits("other"), awaits("web", "db")]).toEqual([true, false, false]);

  await remove("volumeMove", "1");
  await put("replacement", "web.service/m2", { cause: "move", startedAt: 1 });
  expect([awaits("db"), awaits("web")]).toEqual([true, false]);
});

it("does not move a service and its dependency in one pass", async () => {
  const cluster = await startBackupState();
  const { view, put, value } = cluster;
  await cluster.unit("web", "", "WaitFor=cache.service healthy");
  await cluster.unit("cache", "");
  await cluster.unit("other", "");
  for (const unit of view.units.keys()) {
    const { hash } = value("unit", unit);
    const state = { hash, load: "loaded", active: "active", sub: "running", launched: true };
    await put("state", `${unit}/m2`, { ...state, mainPid: 1, restarts: 0, changedAt: 0 });
  }
  const machine = view.machines.get("m2").value;
  await put("machine", "m2", { ...machine, availability: "draining", atOnce: 3 });
  const moved = new Set();
  const controller = new DrainController({
    ...cluster,
    successors: { ofMoves: () => ({ type: "ready" }) },
    async carryOut(actions) {
      for (const { unit } of actions) moved.add(unit);
    },
  });
  await controller.run(1);
  expect(moved).toEqual(new Set(["cache.service", "other.service"]));
});
