import { availableParallelism } from "node:os";
import { machineSize } from "@flotilla/supervisor/internal";

/** The total that units may request on one machine, in millicores, bytes and tasks. */
export interface Capacity {
  readonly cpu?: number;
  readonly memory?: number;
  readonly tasks?: number;
}

/** Returns this machine's detected capacity, overridden by the configured values. */
export function machineCapacity(configured: Capacity): Capacity {
  const { memoryBytes, tasks } = machineSize();
  const machine = { cpu: availableParallelism() * 1_000, memory: memoryBytes };
  return { ...machine, ...(Number.isFinite(tasks) && { tasks }), ...configured };
}
