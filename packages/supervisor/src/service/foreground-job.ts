import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { Sandbox } from "../runtime.js";

/** A job that survives a hang-up, such as one of `nohup`, is waited for this often. */
const POLLS_MAX = 25;
const POLL_MS = 20;

interface Process {
  readonly pid: number;
  readonly parent: number;
  /** It is in the foreground of its terminal, and is not the shell that leads the session. */
  readonly isForegroundJob: boolean;
}

/**
 * Hangs up the job that a shell runs in the foreground, and lets the shell reap it. If the shell died first,
 * a container's PID 1 would inherit the job. PostgreSQL takes a child's death by a signal for a crash.
 */
export async function hangUpForegroundJob(
  sandbox: Pick<Sandbox, "pids" | "signal">,
  shell: number,
): Promise<void> {
  const all = await readProcesses(await sandbox.pids());
  const job = descendantsOf(shell, all)
    .filter(({ isForegroundJob }) => isForegroundJob)
    .map(({ pid }) => pid);
  // Any of them may have exited since.
  await Promise.allSettled(job.map((pid) => sandbox.signal(pid, "SIGHUP")));

  for (let poll = 0; poll < POLLS_MAX; poll++) {
    if ((await readProcesses(job)).length === 0) return;
    await delay(POLL_MS);
  }
}

function descendantsOf(pid: number, all: readonly Process[]): Process[] {
  const children = all.filter(({ parent }) => parent === pid);
  return children.flatMap((child) => [child, ...descendantsOf(child.pid, all)]);
}

/** Leaves out the processes that have been reaped. */
async function readProcesses(pids: readonly number[]): Promise<Process[]> {
  const found = await Promise.all(pids.map(readProcess));
  return found.filter((one) => one !== undefined);
}

async function readProcess(pid: number): Promise<Process | undefined> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => undefined);
  if (stat === undefined) return undefined;
  // The name, in parentheses, may contain anything.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const [_state, parent, group, session, _terminal, foregroundGroup] = fields;
  const isForegroundJob = group === foregroundGroup && group !== session;
  return { pid, parent: Number(parent), isForegroundJob };
}
