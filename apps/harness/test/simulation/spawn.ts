// The tests run the simulation in a process of its own, because it handles uncaught errors itself.
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Scenario } from "./scenario.js";

/** Its cost is CPU time, which a busy machine can stretch many times. */
export const LIMIT = { timeout: 3_600_000 };

/** Runs `simulate.mjs`, on `scenarios` if they are given. `runs` has each run's events and failures. */
export async function simulate(args: readonly string[], scenarios?: readonly Scenario[]) {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-simulation-test-"));
  const [input, output] = [join(directory, "scenarios.json"), join(directory, "runs.json")];
  try {
    await writeFile(input, JSON.stringify(scenarios ?? []));
    const argv = [join(import.meta.dirname, "simulate.mjs"), ...args, `--json=${output}`];
    if (scenarios) argv.push(`--scenario=${input}`);
    const result = await new Promise<{ status: number; text: string }>((resolve) => {
      const child = execFile(
        process.execPath,
        argv,
        { maxBuffer: 2 ** 26, ...LIMIT },
        (_, stdout, stderr) => resolve({ status: child.exitCode, text: stdout + stderr }),
      );
    });
    return { ...result, runs: JSON.parse(await readFile(output, "utf8").catch(() => "[]")) };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
