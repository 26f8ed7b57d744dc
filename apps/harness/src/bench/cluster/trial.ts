import { execFile, execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { cpuSeconds } from "../cpu.js";
import { startFlotilla, startNomad } from "./orchestrators.js";
import { contenderPids, type IdleCost, idleCost, untilRunning } from "./processes.js";

const LAUNCH_TIMEOUT_MS = 300_000;
/** Lets start-up work finish before a launch, and state reports after it. */
const SETTLE_MS = 3_000;

/** One run of one orchestrator, from an empty data directory. */
export interface Trial {
  /** The path of Nomad's binary. Without it, the trial runs Flotilla. */
  readonly nomad?: string;
  readonly machines: number;
  readonly services: number;
  readonly measuresIdle?: boolean;
}

/** The figures of a {@link Trial}. */
export interface TrialResult {
  readonly idle?: IdleCost;
  /** From the start of the CLI until every service's process exists. */
  readonly seconds: number;
  /** CPU time of the daemons and their helpers. */
  readonly cpuMsPerService: number;
}

/** Runs this program again, as `--trial`, in new network and PID namespaces, which leave nothing behind. */
export async function runTrial(trial: Trial): Promise<TrialResult> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-bench-"));
  chmodSync(directory, 0o755);
  const isolation = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const program = [process.execPath, process.argv[1]!, "--trial", JSON.stringify(trial), directory];
  try {
    const { stdout } = await promisify(execFile)("unshare", [...isolation, ...program]);
    return JSON.parse(stdout) as TrialResult;
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** The part of {@link runTrial} that runs in the namespaces. */
export async function measureTrial(trial: Trial, directory: string): Promise<TrialResult> {
  if (process.pid !== 1) throw new Error("--trial runs only in the benchmark's own namespaces");
  execFileSync("ip", ["link", "set", "lo", "up"]);
  const launch = await (trial.nomad === undefined
    ? startFlotilla(directory, trial.machines)
    : startNomad(directory, trial.nomad));
  const idle = trial.measuresIdle ? await idleCost() : await sleep(SETTLE_MS, undefined);
  const pids = contenderPids();
  const cpuBefore = cpuSeconds(pids);
  const began = performance.now();
  const running = untilRunning(trial.services, AbortSignal.timeout(LAUNCH_TIMEOUT_MS));
  const [ended] = await Promise.all([
    running.then(() => performance.now()),
    launch(trial.services),
  ]);
  await sleep(SETTLE_MS);
  return {
    ...(idle && { idle }),
    seconds: (ended - began) / 1_000,
    cpuMsPerService: ((cpuSeconds(pids) - cpuBefore) * 1_000) / trial.services,
  };
}
