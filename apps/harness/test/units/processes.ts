import { readdirSync, readFileSync } from "node:fs";
import { isAlive } from "@flotilla/test-support";

/** Processes of the machine that have this word in their environment. */
export function processesWith(mark: string): number[] {
  return readdirSync("/proc")
    .filter((entry) => /^\d+$/.test(entry))
    .map(Number)
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/environ`, "latin1").includes(mark) && isAlive(pid);
      } catch {
        return false;
      }
    });
}
