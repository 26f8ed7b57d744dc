import { readFileSync, writeFileSync } from "node:fs";

const FILE = "/proc/self/oom_score_adj";

/** The kernel counts a workload's process as larger by this many thousandths of the memory. */
const DISTANCE = 500;

/** Lowers this process's OOM score if it may. The processes that it starts later inherit it. */
export function protectFromOom(): void {
  try {
    if (ownOomScore() > -DISTANCE) writeFileSync(FILE, String(-DISTANCE));
  } catch {
    // That needs CAP_SYS_RESOURCE. Workloads get a higher score instead.
  }
}

/** This process's `oom_score_adj`, or 0 on a system without one. */
export function ownOomScore(): number {
  try {
    return Number(readFileSync(FILE, "utf8"));
  } catch {
    return 0;
  }
}

/** The `oom_score_adj` for units, which the kernel is to kill before the daemon. */
export function workloadOomScore(): number {
  return Math.min(1_000, Math.max(0, ownOomScore() + DISTANCE));
}
