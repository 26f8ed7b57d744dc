import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { UnitReader } from "../../api/unit-info.js";
import { launchOf } from "../runs/launch.js";
import { unitHash } from "../writes/registry.js";
import { START_TIMEOUT_MS } from "./arrivals.js";

const UNIT = "db.service";
const AWAITED = { from: "m1", isAwaited: true };
const GIVEN_UP = { from: "m1", isAwaited: false };

/** A unit that has left the draining machine m1, and has no machine yet. */
async function setUp({ lines = "", cause = "drain", at = Date.now() } = {}) {
  const { view, models, put } = await startImageState("m1", "m2");
  const content = `[Service]\nExecStart=/db\n${lines}`;
  const hash = unitHash(content);
  await put("override", "m1", { metadata: {}, availability: "draining" });
  await put("unit", UNIT, { content, hash });
  await put("desired", UNIT, { state: "launched" });
  await put("departure", UNIT, { from: [{ machine: "m1", cause, reason: "", at }] });
  const reader = new UnitReader(view, models, { reason: () => undefined });
  const arrival = () => reader.info(UNIT).arrival;
  async function arrivalWith(state: object) {
    const running = { load: "loaded", active: "active", sub: "running", launched: true };
    const rest = { hash, mainPid: 1, restarts: 0, changedAt: at };
    await put("schedule", UNIT, { machine: "m2", reason: "" });
    await put("state", `${UNIT}/m2`, { ...running, ...rest, ...state });
    return arrival();
  }
  return { put, arrival, arrivalWith, launch: launchOf(view, UNIT) };
}

it("awaits a drained unit without a gap, until it is healthy on its new machine", async () => {
  const { put, arrival, arrivalWith } = await setUp();
  expect(arrival()).toEqual(AWAITED);
  await put("schedule", UNIT, { machine: "m2", reason: "" });
  expect(arrival()).toEqual(AWAITED);
  expect(await arrivalWith({ launched: false, active: "inactive" })).toEqual(AWAITED);
  expect(await arrivalWith({ active: "activating", sub: "preparing" })).toEqual(AWAITED);
  expect(await arrivalWith({ health: "starting" })).toEqual(AWAITED);
  expect(await arrivalWith({ health: "healthy", readiness: "starting" })).toEqual(AWAITED);
  expect(await arrivalWith({ health: "healthy" })).toBeUndefined();
  expect(await arrivalWith({})).toBeUndefined();
});

it("reports a failing or late unit, but does not await it", async () => {
  const { arrivalWith, launch } = await setUp();
  const looping = { active: "activating", sub: "auto-restart", readiness: "failed" };
  expect(await arrivalWith(looping)).toEqual(GIVEN_UP);
  expect(await arrivalWith({ health: "unhealthy" })).toEqual(GIVEN_UP);
  expect(await arrivalWith({ active: "failed", ended: launch })).toEqual(GIVEN_UP);
  const late = await setUp({ at: Date.now() - START_TIMEOUT_MS });
  expect(await late.arrivalWith({ health: "starting" })).toEqual(GIVEN_UP);
});

it("ignores a running job, a stopped unit, and a move that no current drain has caused", async () => {
  const job = await setUp({ lines: "Type=oneshot\n" });
  expect(await job.arrivalWith({ active: "activating", sub: "start" })).toBeUndefined();
  const stopped = await setUp();
  await stopped.put("desired", UNIT, { state: "loaded" });
  expect(stopped.arrival()).toBeUndefined();
  const uncordoned = await setUp();
  await uncordoned.put("override", "m1", { metadata: {}, availability: "active" });
  expect(uncordoned.arrival()).toBeUndefined();
  expect((await setUp({ cause: "failure" })).arrival()).toBeUndefined();
});
