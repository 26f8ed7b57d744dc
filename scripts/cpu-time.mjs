import { readFileSync } from "node:fs";

const TICKS_PER_SECOND = 100;

/** The CPU time of this process and, on Linux, of the descendants that have been waited for. */
export function cpuSeconds() {
  if (process.platform !== "linux") {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }
  // After the program's name, these are utime, stime, cutime and cstime of proc(5).
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}
