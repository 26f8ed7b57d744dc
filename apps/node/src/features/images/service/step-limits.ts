import { ImageError } from "@flotilla/image";
import type { BuildConfinement, ServiceSettings } from "../jobs.js";

type ProjectLimits = Pick<BuildConfinement, "cpu" | "memory">;

const MIB = 2 ** 20;
/** The share of the machine's memory that a build leaves free. */
const RESERVE = 0.1;
/** A machine with little free memory can still run small steps. */
const MEMORY_MIN = 256 * MIB;

/** Returns the limits of a RUN step. A limited caller's step gets at most its whole project's. */
export function stepLimits(
  option: ServiceSettings["buildMemory"],
  machine: { readonly available: number; readonly total: number },
  { cpu, memory = Number.POSITIVE_INFINITY }: ProjectLimits = {},
): { readonly memoryMaxBytes: number; readonly cpuQuotaPercent?: number } {
  const spare = Math.max(MEMORY_MIN, Math.floor(machine.available - RESERVE * machine.total));
  return {
    memoryMaxBytes: Math.min(option === "auto" ? spare : option, memory),
    ...(cpu !== undefined && { cpuQuotaPercent: cpu / 10 }),
  };
}

/** Adds the limit, and how to raise it, to the error of a step that was killed for its memory. */
export function outOfMemory(error: unknown, limit = 0, project: ProjectLimits = {}): unknown {
  if (!ImageError.is(error) || !error.message.includes("ran out of memory")) return error;
  return new ImageError(error.code, `${error.message} (limit: ${Math.round(limit / MIB)} MiB)`, {
    cause: error,
    hint:
      limit === project.memory
        ? "an admin can raise the project's limit with flotilla project grant --memory"
        : "build on a machine with more free memory, or set flotillad's option build-memory",
  });
}
