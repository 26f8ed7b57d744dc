import { harmless } from "@flotilla/client/internal";
import { lacksMemoryController } from "../../cgroup-controllers.js";
import type { UnitResolver } from "../../state/units/unit-resolver.js";

/** Warns of a memory limit that this machine cannot enforce. `doctor` covers the other machines. */
export function limitResolver(machineId: string, machineName: string): UnitResolver {
  return async ({ model, warn }) => {
    const isLimited = Number.isFinite(model.service?.memoryMaxBytes);
    if (isLimited && (await lacksMemoryController(machineId))) {
      warn?.(
        harmless(
          `warning: memory limits have no effect on ${machineName}; flotilla doctor has the fix`,
        ),
      );
    }
    return {};
  };
}
