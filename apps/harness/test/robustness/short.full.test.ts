import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ETCD } from "../../src/cluster/executables.js";
import { runRobustness } from "../../src/robustness/run.js";

const SEED = 4_711;

/** The whole suite is `npm run robustness`: this shows that it runs, and that little is found at once. */
it("finds nothing wrong with three members in 20 seconds of faults", async () => {
  const directory = mkdtempSync(join(tmpdir(), "robust-"));
  const lines: string[] = [];
  const report = await runRobustness({
    seed: SEED,
    durationMs: 20_000,
    operations: 8_000,
    directory,
    command: [process.execPath, ETCD],
    ours: true,
    tell: (line) => lines.push(line),
  });
  expect(report.violations, `SEED=${SEED}, in ${directory}: ${lines.join("\n")}`).toEqual([]);
  expect(report.faults.size).toBeGreaterThan(0);
  expect(report.checked).toBe(report.ok);
  expect(report.ok).toBeGreaterThan(0);
  expect(report.watchEvents).toBeGreaterThan(0);
  rmSync(directory, { recursive: true, force: true });
}, 240_000);
