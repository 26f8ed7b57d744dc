import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { byDepth } from "@flotilla/test-support/campaign";
import { expect, it } from "vitest";
import { ETCD } from "../../src/cluster/executables.js";
import { runRobustness } from "../../src/robustness/run.js";

const SEED = 4_711;

/** Runs the suite of `npm run robustness` briefly, and expects no violation. */
async function expectNoViolation(seconds: number): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "robust-"));
  const lines: string[] = [];
  const report = await runRobustness({
    seed: SEED,
    durationMs: seconds * 1_000,
    operations: seconds * 400,
    directory,
    command: [process.execPath, ETCD],
    ours: true,
    log: (line) => lines.push(line),
  });
  expect(report.violations, `SEED=${SEED}, in ${directory}: ${lines.join("\n")}`).toEqual([]);
  expect(report.faults.size).toBeGreaterThan(0);
  expect(report.checked).toBe(report.ok);
  expect(report.ok).toBeGreaterThan(0);
  expect(report.watchEvents).toBeGreaterThan(0);
  rmSync(directory, { recursive: true, force: true });
}

const SECONDS = byDepth({ small: 8, full: 20 });
const timeout = byDepth({ small: 180_000, full: 360_000 }) * PATIENCE;

it(`three members stay linearizable through ${SECONDS} seconds of faults`, { timeout }, () =>
  expectNoViolation(SECONDS),
);
