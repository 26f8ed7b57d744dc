// Runs before each test file. It records the file's CPU time for the report.
import { afterAll, inject, vi } from "vitest";
import { cpuSeconds } from "../cpu-time.mjs";

// The same directory as in a run of that workspace alone.
process.chdir(inject("workspace") ?? ".");

// Files share a process, and vitest removes stubs only before a test. A stubbed PATH would hide programs
// from this file's probes, which run earlier.
vi.unstubAllEnvs();
vi.unstubAllGlobals();

const before = cpuSeconds();
// Hooks run in reverse order, so the file's own have stopped its processes by now.
// biome-ignore lint/correctness/noEmptyPattern: vitest reads a hook's fixtures from this pattern.
afterAll(({}, file) => {
  file.meta.cpuSeconds = cpuSeconds() - before;
});
