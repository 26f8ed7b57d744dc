import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import type { MachineSize } from "@flotilla/units";

/** Returns the machine's totals, which memory and task percentages refer to. */
export function machineSize(): Required<MachineSize> {
  const threads = kernelNumber("threads-max");
  // No process has the last number, nor 0.
  const processes = kernelNumber("pid_max") - 1;
  return { memoryBytes: totalmem(), tasks: Math.min(threads, processes) };
}

/** Infinity where the kernel does not say. */
function kernelNumber(name: string): number {
  try {
    return Number(readFileSync(`/proc/sys/kernel/${name}`, "utf8"));
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
