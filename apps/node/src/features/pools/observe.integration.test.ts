import { expect, it } from "vitest";
import { startLostDataWorld } from "../../../test/support/lost-data-world.js";
import { launchOf } from "../../state/runs/launch.js";
import { observeMachines } from "./observe.js";

const TOOL = "tool.service";

it.each([0, 1])("counts a machine as idle once its container has exited with %i", async (code) => {
  const world = await startLostDataWorld();
  await world.reset("m1");
  const request = { pool: "p", request: "", generation: "", token: "", requestedAt: 0 };
  await world.put("poolMachine", "p-1", { ...request, state: "ready", reason: "", since: 0 });
  await world.put("member", "m1", { ...world.value("member", "m1"), poolMachine: "p-1" });
  await world.unit(TOOL, [], ["[Container]\nLabel=flotilla.one-off=yes"]);
  await world.put("schedule", TOOL, { machine: "m1", reason: "" });
  const observe = () => observeMachines("p", world.view, world.models)[0];
  expect(observe()).toMatchObject({ placed: 1, busy: expect.stringContaining(TOOL) });

  const lastRun = { launch: launchOf(world.view, TOOL), exit: { code, failed: code !== 0 } };
  await world.put("desired", TOOL, { state: "launched", lastRun });
  expect(observe()).toMatchObject({ placed: 0, busy: undefined, protection: undefined });

  await world.volume("data", "m1");
  expect(observe().protection).toBe("it holds the volume data");
});

it.each([
  ["is stable", { readiness: "stable" }, false],
  ["does not serve yet", { readiness: "starting" }, true],
  ["does not listen yet, on a machine of 0.7.0", { awaitsPorts: true }, true],
])("decides whether a machine is needed while the other replica %s", async (_, state, isBusy) => {
  const world = await startLostDataWorld();
  await world.reset("m1", "m2");
  const request = { pool: "p", request: "", generation: "", token: "", requestedAt: 0 };
  await world.put("poolMachine", "p-1", { ...request, state: "ready", reason: "", since: 0 });
  await world.put("member", "m1", { ...world.value("member", "m1"), poolMachine: "p-1" });
  const facts = { hash: "h", launched: true, load: "loaded", active: "active", sub: "running" };
  const running = { ...facts, mainPid: 1, restarts: 0, changedAt: 0 };
  for (const [machine, unit] of Object.entries({ m1: "web@1.service", m2: "web@2.service" })) {
    await world.put("unit", unit, { content: "[Service]\nExecStart=/web\n", hash: "h" });
    await world.put("desired", unit, { state: "launched" });
    await world.put("schedule", unit, { machine, reason: "" });
    await world.put("state", `${unit}/${machine}`, running);
  }
  await world.put("state", "web@2.service/m2", { ...running, ...state });

  const [{ busy }] = observeMachines("p", world.view, world.models);
  expect(busy).toEqual(isBusy ? expect.stringContaining("would interrupt it") : undefined);
});
