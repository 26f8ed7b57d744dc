import { setTimeout } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { Outages } from "./outages.js";

const UNIT = "web.service";
const STOPPED = { active: "inactive" };

/** Begins the replacement of a unit's first run. Its clients wait for 30 s. */
async function beginReplacement() {
  const { view, put, machineId } = await startImageState("m1");
  await put("unit", UNIT, { content: "[Service]\nExecStart=/bin/true\n", hash: "h" });
  await put("desired", UNIT, { state: "launched", run: "1" });
  await put("schedule", UNIT, { machine: machineId, reason: "" });
  await put("replacement", `${UNIT}/${machineId}`, { cause: "update", startedAt: 1, ports: [80] });

  let status: object = { active: "active", startedAt: 1 };
  let skippedMs = 0;
  const realNow = performance.now.bind(performance);
  const clock = vi.spyOn(performance, "now").mockImplementation(() => realNow() + skippedMs);
  onTestFinished(() => clock.mockRestore());

  const supervisor = { peek: () => status };
  const files = { wanted: () => undefined, hasIngress: () => false };
  const context = { view, machineId, supervisor, files, config: { "replacement-wait": 30 } };
  const outages = new Outages(context, { health: { stateOf: () => "healthy" }, onChange() {} });
  onTestFinished(() => outages[Symbol.dispose]());
  outages.begin(UNIT);

  /** Gives the unit a status for some seconds, and returns its outage after the next poll. */
  async function spend(seconds: number, next: object) {
    status = next;
    outages.of(UNIT);
    skippedMs += seconds * 1_000;
    await setTimeout(250);
    return outages.of(UNIT);
  }
  return { put, spend };
}

it("sees the revert of a successor that served at first, however late that is", async () => {
  const { spend } = await beginReplacement();
  await spend(40, { active: "active", startedAt: 2 });
  expect(await spend(120, { active: "failed" })).toHaveProperty("refusingSince");

  const outage = await spend(1, { active: "active", startedAt: 3 });
  expect(outage).toMatchObject({ cause: "failed-release" });
  expect(outage.refusedMs).toBeGreaterThanOrEqual(120_000);
  expect(outage).not.toHaveProperty("refusingSince");
  expect(await spend(60, { active: "active", startedAt: 3 })).toBeUndefined();
});

it("counts the time for which an automatic update has stopped a unit", async () => {
  const { put, spend } = await beginReplacement();
  const updateStop = { run: "1", project: "shop", revision: 1 };
  await put("desired", UNIT, { state: "loaded", run: "1", updateStop });
  await spend(50, STOPPED);
  await put("desired", UNIT, { state: "launched", run: "2" });
  const outage = await spend(1, { active: "active", startedAt: 2 });
  expect(outage?.refusedMs).toBeGreaterThanOrEqual(20_000);
});

it("does not count a stop that a user has asked for", async () => {
  const { put, spend } = await beginReplacement();
  await put("desired", UNIT, { state: "loaded", run: "1" });
  expect(await spend(50, STOPPED)).toBeUndefined();
});
