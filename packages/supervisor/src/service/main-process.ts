import { readFile } from "node:fs/promises";
import { join } from "node:path";

/** Returns the PID in PIDFile= if it is one of `pids`, or else 0. `root` is the service's root. */
export async function readPidFile(
  pidFile: string,
  root: string,
  pids: readonly number[],
): Promise<number> {
  const text = await readFile(join(root, pidFile), "utf8").catch(() => "");
  const pid = /^\s*(\d+)\s*$/.test(text) ? Number(text) : 0;
  return pids.includes(pid) ? pid : 0;
}

/** GuessMainPID=: returns the only one of `pids` whose parent is not among them, or else 0. */
export async function guessMain(pids: readonly number[]): Promise<number> {
  const parents = await Promise.all(pids.map(parentOf));
  const heads = pids.filter((_, index) => {
    const parent = parents[index];
    return parent !== undefined && !pids.includes(parent);
  });
  return heads.length === 1 ? (heads[0] ?? 0) : 0;
}

/** Returns undefined if the process has exited. */
async function parentOf(pid: number): Promise<number | undefined> {
  const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => "");
  const [, parent] = /^PPid:\s*(\d+)$/m.exec(status) ?? [];
  return parent === undefined ? undefined : Number(parent);
}
