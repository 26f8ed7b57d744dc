import { readFileSync } from "node:fs";

/** PF_EXITING: the process has released its memory but is still listed. */
const EXITING = 4;

/** Neither gone, nor exiting, nor a zombie. The command line cannot tell: it is also empty during exec. */
export function isAlive(pid: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // proc_pid_stat(5): the name in parentheses can hold anything.
    const [state = "", , , , , , flags] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return !"ZX".includes(state) && (Number(flags) & EXITING) === 0;
  } catch {
    return false;
  }
}
