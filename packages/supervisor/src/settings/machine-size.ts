import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import type { MachineSize } from "@flotilla/units";

/** Returns the machine's totals, which memory and task percentages refer to. */
export function machineSize(): Required<MachineSize> {
  const threads = kernelNumber("threads-max");
  // Neither `pid_max` itself nor 0 is a valid PID.
  const processes = kernelNumber("pid_max") - 1;
  return { memoryBytes: totalmem(), tasks: Math.min(threads, processes) };
}

/** Returns Infinity if the value cannot be read. */
function kernelNumber(name: string): number {
  try {
    return Number(readFileSync(`/proc/sys/kernel/${name}`, "utf8"));
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
