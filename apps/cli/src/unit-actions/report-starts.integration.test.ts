import type { UnitInfo, UnitStateInfo } from "@flotilla/client";
import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { placeOf, placeText, withOutcomes } from "../cluster-units/outcome.js";
import { reportStarts } from "./report-starts.js";

const UNIT = { name: "web.service", hash: "1", target: "113f16a7cafe" } as UnitInfo;

/** Returns the start report for a unit in this state. */
async function run(
  state: Partial<UnitStateInfo>,
  message = "Dependency failed: db.service (failed).",
): Promise<string[]> {
  const own = { name: UNIT.name, hash: UNIT.hash, machine: UNIT.target, sub: "", ...state };
  const { context, printed } = contextOf({
    states: async () => [own],
    unit: async () => ({ ...UNIT, run: { type: "succeeded" } }),
    machines: async () => [],
    status: async () => [
      {
        machine: UNIT.target,
        active: state.active,
        result: "exit-code",
        exitCode: 200,
        journal: [{ source: "supervisor", event: "start-failed", message }],
      },
    ],
  });
  await withOutcomes(context, (own) => reportStarts(own, [UNIT]));
  return printed;
}

it("does not report a unit as launched if it was not started", async () => {
  await expect(run({ active: "inactive", notStarted: "dependency" })).rejects.toMatchObject({
    message: "web.service was not started on 113f16a7...: dependency",
    details: ["Dependency failed: db.service (failed)."],
    exitCode: 1,
  });
});

it("tells why a machine refused to start a unit", async () => {
  const refused = run({ active: "inactive", notStarted: "failed" }, "There is no autofs.");
  await expect(refused).rejects.toMatchObject({ details: ["There is no autofs."] });
});

it("reports a unit as launched if it is running or exited successfully", async () => {
  const launched = ["Unit web.service launched on 113f16a7..."];
  expect(await run({ active: "active", notStarted: "timeout" })).toEqual(launched);
  expect(await run({ active: "inactive" })).toEqual(launched);
});

it("fails for a unit in a restart loop, and says why it exits", async () => {
  const loop = { active: "activating", sub: "auto-restart", restarts: 4 };
  await expect(run(loop)).rejects.toMatchObject({
    message: "unit web.service keeps exiting; restarted 4 times so far: exit-code, status 200",
    details: ["Dependency failed: db.service (failed)."],
    hint: expect.stringContaining("--accept crashing:web.service"),
    exitCode: 1,
  });
});

it("names no machine for a unit that was unloaded, and is still scheduled there", async () => {
  const { context } = contextOf({ machines: async () => [{ id: "113f16a7aa", ip: "10.0.0.1" }] });
  const on = async (current: string) =>
    placeText(context, await placeOf(context, { current, target: "113f16a7aa" } as UnitInfo));
  expect(await on("loaded")).toBe(" on 113f16a7.../10.0.0.1");
  expect(await on("inactive")).toBe("");
});
