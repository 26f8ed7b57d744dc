import { existsSync, readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { removeStalePaths } from "@flotilla/supervisor/internal";
import type { DataDirectory } from "../config/data-directory.js";

/**
 * Cleans up for a machine whose daemon will not start again. It kills the units that wait for adoption,
 * and deletes their cgroups, their credentials and the other files in memory.
 */
export async function removeRuntimeState({
  runtime,
  units,
  machineId,
}: DataDirectory): Promise<void> {
  if (existsSync(runtime)) {
    const options = { directory: runtime, cgroupParent: `flotilla/${machineId}`, oci: "none" };
    await (await createRuntime(options))[Symbol.asyncDispose]();
  }
  await removeStalePaths(units, []);
  for (const parent of ["/run", "/dev/shm"].filter((path) => existsSync(path))) {
    for (const name of readdirSync(parent)) {
      if (!name.startsWith("flotilla-") || !name.endsWith(`-${machineId}`)) continue;
      await rm(join(parent, name), { recursive: true, force: true });
    }
  }
}
