import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ContainerTimes } from "./container-times.js";
import { CreationLog } from "./creation-log.js";

const timesAt = (ms, creations) =>
  new ContainerTimes({ creations, isContainer: () => true, publishedOf() {}, now: () => ms });

it("dates a start before the process existed, however late it is reported", () => {
  const times = timesAt(900, { note: () => 0, lastRunOf() {} });
  const observe = (mainPid, stateChangedAt, more) =>
    times.observe({ name: "web", mainPid, stateChangedAt, ...more }, "1");

  observe(0, 10);
  observe(7, 500, { isSettingUp: true });
  expect(observe(7, 600)).toMatchObject({ startedAt: 10, oomKilledAt: 0 });

  observe(0, 700, { exitSignal: "SIGKILL", oomKilledAt: 690 });
  observe(0, 800);
  expect(observe(8, 850)).toMatchObject({ startedAt: 800, finishedAt: 700, oomKilledAt: 690 });
});

it("remembers after a reboot how a stopped container has ended", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-creations-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const idle = { name: "web", mainPid: 0, active: "inactive" };
  const creations = await CreationLog.open(directory, console);
  const before = timesAt(10, creations);
  before.observe({ name: "web", mainPid: 7, active: "active" }, "1");
  before.observe({ ...idle, stateChangedAt: 20, exitSignal: "SIGKILL" }, "1");
  await creations.synced();

  const reopened = await CreationLog.open(directory, console);
  const after = timesAt(30, reopened);
  expect(after.observe(idle, "1")).toMatchObject({ startedAt: 10, finishedAt: 20, exitCode: 137 });
  expect(after.observe(idle, "2")).toEqual({ loadedAt: 30, oomKilledAt: 0 });
  await reopened.synced();
});

it("divides a unit's time among its containers, across reboots and rollbacks", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-creations-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  async function boot(ms, hash) {
    const creations = await CreationLog.open(directory, console);
    timesAt(ms, creations).observe({ name: "web", mainPid: 0 }, hash);
    await creations.synced();
    return creations;
  }

  await boot(10, "old");
  await boot(20, "new");
  const rebooted = await boot(30, "new");
  // An earlier release may have created the first one.
  expect(rebooted.lifetimeOf("web", "old", 35)).toEqual({ sinceMs: 0, untilMs: 20 });
  expect(rebooted.lifetimeOf("web", "new", 35)).toEqual({ sinceMs: 20, untilMs: Infinity });
  expect(rebooted.lifetimeOf("web", "next", 35).sinceMs).toBe(35);
  expect((await boot(40, "old")).lifetimeOf("web", "old", 45).sinceMs).toBe(40);

  const removed = await boot(50, "old");
  removed.noteRemoval("web");
  await removed.synced();
  expect((await boot(60, "old")).lifetimeOf("web", "old", 65).sinceMs).toBe(60);
});
