import { expect, it } from "vitest";
import { failedUpdateHint } from "./updates.js";

it.each([
  ["m1: rolled back: it did not rejoin the cluster within 30 s", "verifying", false],
  ["m1: rolled back: it used up its start attempts", "down", false],
  ["m1: cannot install release 1.0.0: no space left on device", "failed", true],
])("advises resume only if that can succeed: %s", (reason, state, canResume) => {
  // The update can stop before the machine's own state shows the rollback.
  const status = { update: { phase: "failed", reason }, machines: [{ name: "m1", state }] };
  expect(failedUpdateHint(status).includes("update resume")).toBe(canResume);
});

it("takes the field of a machine that is down, whatever the reason says", () => {
  const machines = [{ name: "m1", state: "down", isRolledBack: true }];
  const update = { phase: "failed", reason: "m1 has not returned" };
  expect(failedUpdateHint({ update, machines })).not.toContain("update resume");
});
