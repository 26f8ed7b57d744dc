import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { SpreadController } from "./controller.js";

const STABLE_MS = 120_000;
const PLAIN = "[Container]\nImage=localhost/web\n[X-Flotilla]\n";
const COMPOSE = `[X-Compose]\nProject=shop\n${PLAIN}Spread=flotilla.machine\n`;

/** Two replicas run on m1, and none on m2. */
async function setUp(content: string, health: object = { health: "healthy" }) {
  const state = await startImageState("m1", "m2");
  const { put, view, models } = state;
  const report = (unit: string, more: object) =>
    put("state", `${unit}/m1`, {
      hash: "h",
      launched: true,
      load: "loaded",
      active: "active",
      sub: "running",
      mainPid: 1,
      restarts: 0,
      changedAt: 0,
      ...more,
    });
  for (const unit of ["web@1.service", "web@2.service"]) {
    await put("unit", unit, { content, hash: "h" });
    await put("desired", unit, { state: "launched" });
    await put("schedule", unit, { machine: "m1", reason: "" });
    await report(unit, health);
  }
  let time = 0;
  const moved: string[] = [];
  const controller = new SpreadController({
    successors: { ofMoves: () => ({ type: "ready" }) },
    view,
    models,
    planner: new ClusterPlanner(view, models),
    engine: { carryOut: async (actions) => void moved.push(actions[0].unit) },
    stableMs: STABLE_MS,
    now: () => time,
  });
  await controller.run(1);
  async function movedAfter(ms: number): Promise<string[]> {
    time += ms;
    await controller.run(1);
    return moved.splice(0);
  }
  return { ...state, report, movedAfter };
}

it("moves a replica only to a machine that has been up for long enough", async () => {
  const { movedAfter, put, view } = await setUp(COMPOSE);
  expect(await movedAfter(STABLE_MS / 2)).toEqual([]);
  await put("machine", "m2", { ...view.machines.get("m2")?.value, bootId: "rebooted" });
  expect(await movedAfter(STABLE_MS / 2)).toEqual([]);
  expect(await movedAfter(STABLE_MS)).toEqual(["web@1.service"]);
});

it.each([
  ["a Compose service without a health check", COMPOSE, {}, 0],
  ["a Compose service that opts out", `${COMPOSE}Rebalance=no`, undefined, 0],
  ["another template", `${PLAIN}Spread=flotilla.machine`, undefined, 0],
  ["another template that opts in", `${PLAIN}Rebalance=yes`, {}, 1],
])("decides for %s", async (_, content, health, moves) => {
  const { movedAfter } = await setUp(content, health);
  expect(await movedAfter(STABLE_MS)).toHaveLength(moves);
});

it.each([
  ["has not passed its health check", { health: "starting" }],
  ["does not listen yet, on a machine of 0.7.0", { health: "healthy", awaitsPorts: true }],
  [
    "is between two crashes",
    { readiness: "failed", problem: { cause: "crash-loop", serves: true } },
  ],
  ["does not serve according to its machine", { health: "healthy", readiness: "starting" }],
])("waits while another replica %s", async (_, state) => {
  const { movedAfter, report } = await setUp(COMPOSE);
  await report("web@2.service", state);
  expect(await movedAfter(STABLE_MS)).toEqual([]);
  await report("web@2.service", { health: "healthy" });
  expect(await movedAfter(STABLE_MS)).toHaveLength(1);
});

it("leaves a replica with the data of its anonymous volume", async () => {
  const { movedAfter, put } = await setUp(COMPOSE);
  await put("sticky", "web@1.service", { machine: "m1", machineName: "m1", anonymous: true });
  expect(await movedAfter(STABLE_MS)).toEqual(["web@2.service"]);
});

it.each([
  ["a third replica", "web@3.service", 1],
  ["one of the two", "web@2.service", 0],
])("counts only the running replicas if %s has finished", async (_, unit, moves) => {
  const { movedAfter, put, report } = await setUp(COMPOSE);
  await put("unit", unit, { content: COMPOSE, hash: "h" });
  await put("desired", unit, {
    state: "launched",
    lastRun: { launch: "h", exit: { code: 1, failed: true } },
  });
  await put("schedule", unit, { machine: "m1", reason: "" });
  await report(unit, { active: "failed", ended: "h" });

  const moved = await movedAfter(STABLE_MS);
  expect(moved).toHaveLength(moves);
  expect(moved).not.toContain(unit);
});
