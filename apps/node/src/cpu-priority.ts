import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { promisify } from "node:util";

/** The kernel gives such a thread nine times the CPU time of an ordinary one. */
const NICE = -10;

/**
 * Raises the CPU priority of a process's threads, so that heartbeats and Raft do not wait behind builds and
 * workloads. The processes that it starts keep the ordinary priority. A nice value that the operator has set
 * stays. Rejects without CAP_SYS_NICE or util-linux's `chrt`.
 */
export async function raiseCpuPriority(pid: number = process.pid): Promise<void> {
  if (getPriority(pid) !== 0) return;

  // Only the threads that exist before `chrt` runs are sure to get its flag, which Node cannot set.
  const threads = readdirSync(`/proc/${pid}/task`).map(Number);
  const flags = ["--all-tasks", "--reset-on-fork", "--other"];
  await promisify(execFile)("chrt", [...flags, "--pid", "0", String(pid)]);

  for (const thread of threads) setPriority(thread, NICE);
}
