import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { startHarness, temporaryDirectory } from "./support/harness.js";

/** All that counts is that something is at a path below /dev: this is where anybody may put it. */
const DEVICES = "/dev/shm";
const SLEEP = "[Service]\nExecStart=/bin/sleep 60\n";
const skip = existsSync(DEVICES) ? undefined : `there is no ${DEVICES}`;
if (skip) console.warn(`skipped: ${skip}`);

async function device(): Promise<{
  readonly unit: string;
  plug(): Promise<void>;
  unplug(): Promise<void>;
}> {
  const path = join(DEVICES, basename(await temporaryDirectory()));
  const unplug = () => rm(path, { force: true });
  onTestFinished(unplug);
  return { unit: unitNameOfPath(path, "device"), plug: () => writeFile(path, ""), unplug };
}

describe.skipIf(skip)("devices", () => {
  it("are waited for by those that need them, which stop with those that they are bound to", async () => {
    const { unit, plug, unplug } = await device();
    const { supervisor, reached, states } = await startHarness();
    await supervisor.load("a.service", `[Unit]\nBindsTo=${unit}\nAfter=${unit}\n${SLEEP}`);
    const started = supervisor.start("a.service");
    expect(await supervisor.status(unit)).toMatchObject({ active: "inactive", sub: "dead" });
    await plug();
    expect(await started).toBe("done");
    expect(await supervisor.status(unit)).toMatchObject({ active: "active", sub: "plugged" });
    await unplug();
    await reached("a.service", ({ sub }) => sub === "dead");
    // Nobody has loaded it.
    expect(states(unit)).toEqual([]);
    expect(supervisor.list()).toHaveLength(1);
    await supervisor.unload("a.service");
    expect(await supervisor.status(unit)).toBeUndefined();
  });

  it("are given up after their time", async () => {
    const { unit } = await device();
    const { supervisor } = await startHarness();
    await supervisor.load(unit, "[Unit]\nJobRunningTimeoutSec=200ms\n");
    await supervisor.load("a.service", `[Unit]\nRequires=${unit}\nAfter=${unit}\n${SLEEP}`);
    expect(await supervisor.start("a.service")).toBe("dependency");
  });

  it("start their wanted units when plugged in, and stay plugged at shutdown", async () => {
    const { unit, plug } = await device();
    const { supervisor, reached, states } = await startHarness();
    await supervisor.load(unit, "[Unit]\nWants=a.service\n");
    await supervisor.load("a.service", SLEEP);
    await plug();
    await reached("a.service", ({ sub }) => sub === "running");
    await supervisor.shutdown();
    expect(states(unit)).toEqual(["plugged"]);
  });
});
