import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { startHarness, temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE, startReal } from "./support/real.js";
import { CANNOT_SWAP, makeSwapFile } from "./support/swap-file.js";

const skip = CANNOT_SHARE ?? CANNOT_SWAP;
if (skip) console.warn(`skipped: ${skip}`);

/** A file to swap to, and its unit. */
async function swapFile(): Promise<{ readonly what: string; readonly unit: string }> {
  const what = join(await temporaryDirectory(), "a file");
  makeSwapFile(what);
  onTestFinished(() => {
    if (isOn(what)) execFileSync("swapoff", [what]);
  });
  return { what, unit: unitNameOfPath(what, "swap") };
}

function lineOf(what: string): string | undefined {
  const name = what.replaceAll(" ", "\\040");
  return readFileSync("/proc/swaps", "utf8")
    .split("\n")
    .find((line) => line.startsWith(name));
}

function isOn(what: string): boolean {
  return lineOf(what) !== undefined;
}

describe.skipIf(skip)("swaps on this machine", () => {
  it("are switched on with their priority, and off", async () => {
    const { what, unit } = await swapFile();
    const { supervisor, states } = await startReal();
    await supervisor.load(unit, "[Swap]\nPriority=7\nTimeoutSec=20\n");
    expect(await supervisor.start(unit)).toBe("done");
    expect(lineOf(what)).toMatch(/\s7$/);
    expect(await supervisor.stop(unit)).toBe("done");
    expect(isOn(what)).toBe(false);
    expect(states(unit)).toEqual([
      ...["activating", "activating-done", "active"],
      ...["deactivating", "dead"],
    ]);
  });

  it("track external swapon and swapoff", async () => {
    const { what, unit } = await swapFile();
    const { supervisor, reached } = await startReal();
    await supervisor.load(unit, "[Swap]\n");
    execFileSync("swapon", [what]);
    await reached(unit, ({ sub }) => sub === "active");
    execFileSync("swapoff", [what]);
    await reached(unit, ({ sub }) => sub === "dead");
    execFileSync("swapon", [what]);
    await expect.poll(async () => (await supervisor.status(unit))?.sub).toBe("active");
    await supervisor.unload(unit);
    expect(isOn(what)).toBe(false);
  });

  it("are adopted by the next supervisor", async () => {
    const { what, unit } = await swapFile();
    const directory = await temporaryDirectory();
    const first = await startReal(directory, { adoptMs: 60_000 });
    await first.supervisor.load(unit, "[Swap]\n");
    await first.supervisor.start(unit);
    await first.supervisor.detach();
    const { supervisor } = await startReal(directory, { adoptMs: 60_000 });
    expect(isOn(what)).toBe(true);
    expect(await supervisor.status(unit)).toMatchObject({ active: "active", sub: "active" });
    expect(await supervisor.stop(unit)).toBe("done");
    expect(isOn(what)).toBe(false);
  });

  it("are switched off by the next supervisor where nothing of the first one is left", async () => {
    const { what, unit } = await swapFile();
    const directory = await temporaryDirectory();
    const first = await startReal(directory);
    await first.supervisor.load(unit, "[Swap]\n");
    await first.supervisor.start(unit);
    expect(isOn(what)).toBe(true);
    // Its runtime knows of no units, as when they were killed.
    await startHarness({ directory: join(directory, "state") });
    expect(isOn(what)).toBe(false);
  });
});
