import { expect, it } from "vitest";
import { failedUpdateHint } from "./updates.js";

it.each([
  ["down", true, false],
  ["failed", false, true],
  ["waiting", undefined, true],
])("advises resume unless a machine has rolled back: %s, %s", (state, isRolledBack, canResume) => {
  const status = { machines: [{ name: "m1", state, isRolledBack }] };
  expect(failedUpdateHint(status).includes("update resume")).toBe(canResume);
});
