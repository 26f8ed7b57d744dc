import { expect, it } from "vitest";
import { startImageState } from "../../test/support/image-state.js";
import { UnitReader } from "./unit-info.js";

const UNIT = "migrate.service";

async function setUp() {
  const { view, models, put } = await startImageState("m1");
  await put("unit", UNIT, { content: "[Service]\nType=oneshot\nExecStart=/migrate\n", hash: "h" });
  await put("desired", UNIT, { state: "launched", run: "1" });
  const reader = new UnitReader(view, models, { reason: () => undefined });
  return { put, reader };
}

it.each([
  [{ readiness: "serving" }, "serving", undefined],
  [{ awaitsPorts: true }, "starting", undefined],
  [{ health: "unhealthy" }, "failed", { cause: "unhealthy" }],
])("gives clients a verdict for %j, also from 0.7.0", async (state, readiness, problem) => {
  const { put, reader } = await setUp();
  const facts = { hash: "h", launched: true, load: "loaded", active: "active", sub: "running" };
  await put("state", `${UNIT}/m1`, { ...facts, mainPid: 1, restarts: 0, changedAt: 0, ...state });

  const [shown] = reader.states(UNIT);
  expect([shown.readiness, shown.problem]).toEqual([readiness, problem]);
});
