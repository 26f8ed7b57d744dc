import { RefusalMemory } from "../cluster/refusal-memory.js";
import type { Resources, UnitRequests } from "../types.js";

/** The memory per CPU of a typical machine, used to compare the two resources. */
const MEMORY_PER_CPU = 4 * 1024 ** 3;

/** Resource requests. Units with equal requests share one object. */
export class Requests implements Resources {
  readonly cpu: number;
  readonly memory: number;
  readonly tasks: number;
  readonly cpuWeight: number;
  /** True if nothing is requested, so that every machine has room. */
  readonly none: boolean;
  /** The larger of the CPU and memory requests, measured in CPUs of a typical machine. */
  readonly size: number;
  /** The machines that lacked room for these requests. */
  readonly refusals: RefusalMemory = new RefusalMemory();

  constructor({ cpu = 0, memory = 0, tasks = 0, cpuWeight = 0 }: UnitRequests) {
    this.cpu = cpu;
    this.memory = memory;
    this.tasks = tasks;
    this.cpuWeight = cpuWeight;
    this.none = cpu === 0 && memory === 0 && tasks === 0;
    this.size = Math.max(cpu / 1_000, memory / MEMORY_PER_CPU);
  }
}
