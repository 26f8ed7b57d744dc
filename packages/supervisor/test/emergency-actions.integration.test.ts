import { expect, it } from "vitest";
import type { EmergencyAction } from "../src/index.js";
import { startHarness } from "./support/harness.js";

const A = "a.service";

async function start() {
  const taken: EmergencyAction[] = [];
  const harness = await startHarness({ onEmergencyAction: (action) => taken.push(action) });
  return { ...harness, taken };
}

it.each([
  [
    "FailureAction=exit",
    "exit 3",
    { action: "exit", reason: "unit a.service failed", exitStatus: 3 },
  ],
  [
    "FailureAction=exit-force\nFailureActionExitStatus=9",
    "exit 3",
    { action: "exit-force", reason: "unit a.service failed", exitStatus: 9 },
  ],
  [
    "FailureAction=exit",
    "kill -9 $$$$",
    { action: "exit", reason: "unit a.service failed", exitStatus: 255 },
  ],
  [
    "SuccessAction=exit",
    "true",
    { action: "exit", reason: "unit a.service succeeded", exitStatus: 0 },
  ],
  [
    "SuccessAction=reboot\nRebootArgument=again\nFailureAction=poweroff",
    "true",
    { action: "reboot", reason: "unit a.service succeeded", rebootArgument: "again" },
  ],
])("%s is taken when the service ends by %s", async (settings, script, action) => {
  const { supervisor, taken, reached } = await start();
  await supervisor.load(A, `[Unit]\n${settings}\n[Service]\nExecStart=/bin/sh -c '${script}'\n`);
  await supervisor.start(A);
  await reached(A, ({ active }) => active === "failed" || active === "inactive");
  expect(taken).toEqual([{ unit: A, ...action }]);
});

it("a unit that starts too often has its StartLimitAction= taken", async () => {
  const { supervisor, taken } = await start();
  const unit = "[Unit]\nStartLimitBurst=1\nStartLimitIntervalSec=1h\nStartLimitAction=exit\n";
  await supervisor.load(A, `${unit}[Service]\nType=oneshot\nExecStart=/bin/true\n`);
  expect(await supervisor.start(A)).toBe("done");
  expect(taken).toEqual([]);
  expect(await supervisor.start(A)).toBe("failed");
  expect(taken).toEqual([{ action: "exit", unit: A, reason: "unit a.service hit start limit" }]);
});

it("a job that takes too long has its JobTimeoutAction= taken", async () => {
  const { supervisor, taken } = await start();
  const unit = "[Unit]\nJobTimeoutSec=100ms\nJobTimeoutAction=reboot\nJobTimeoutRebootArgument=b\n";
  await supervisor.load(A, `${unit}[Service]\nType=oneshot\nExecStart=/bin/sleep 60\n`);
  expect(await supervisor.start(A)).toBe("timeout");
  const reason = "job for unit a.service timed out";
  expect(taken).toEqual([{ action: "reboot", unit: A, reason, rebootArgument: "b" }]);
});

it("are logged as not enforced at start if there is no handler", async () => {
  const { supervisor, notes } = await startHarness();
  const unit = "[Unit]\nFailureAction=reboot\nSuccessAction=none\n";
  await supervisor.load(A, `${unit}[Service]\nExecStart=/bin/sleep 60\n`);
  await supervisor.start(A);
  expect(await notes(A)).toContain("Not enforced by this supervisor: FailureAction.");
});
