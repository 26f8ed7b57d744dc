// Runs before each test file. It separates the file from earlier ones, and records its CPU time for the report.
import { readFileSync } from "node:fs";
import { afterAll, expect, inject, vi } from "vitest";
import { cpuSeconds } from "../cpu-time.mjs";

// The same directory as in a run of that workspace alone.
process.chdir(inject("workspace") ?? ".");

// Files share a process, and vitest removes stubs only before a test. A stubbed PATH would hide programs
// from this file's probes, which run earlier.
vi.unstubAllEnvs();
vi.unstubAllGlobals();

// Files also share their modules. A mock reaches only modules that load after it, and stays in them, so a
// file with mocks gets its own. Doing this for all files would import each package again for each of them.
if (readFileSync(expect.getState().testPath, "utf8").includes("vi.mock(")) {
  vi.resetModules();
  afterAll(() => void vi.resetModules());
}

const before = cpuSeconds();
// Hooks run in reverse order, so the file's own have stopped its processes by now.
// biome-ignore lint/correctness/noEmptyPattern: vitest reads a hook's fixtures from this pattern.
afterAll(({}, file) => {
  file.meta.cpuSeconds = cpuSeconds() - before;
});
