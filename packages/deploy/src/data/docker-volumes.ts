import type { Client, MachineInfo } from "@flotilla/client";
import { concurrently, hasCapability, printable } from "@flotilla/internal";
import { ifUnknown } from "./docker-writers.js";

/** The most machines that one `up` asks, so that its cost does not grow with the cluster. */
const MACHINES_MAX = 10;

/** Returns a warning for each machine whose Docker has volumes with the names of these new ones. */
export async function dockerVolumeWarnings(
  api: Client,
  project: string,
  machines: readonly MachineInfo[],
  names: readonly string[],
): Promise<string[]> {
  if (names.length === 0) return [];
  const asked = machines.filter((machine) => hasCapability(machine, "docker-volumes"));
  const warnings: string[] = [];
  await concurrently(asked.slice(0, MACHINES_MAX), async ({ id, name }) => {
    const found = await api.volumes.inDocker({ machine: id, names }).catch(ifUnknown);
    if (found.length === 0) return;
    const problem = `${found.join(", ")} will start empty, but Docker on ${name} has data under the same name`;
    const fix = `to take that over, run flotilla compose down, and there docker compose create and flotilla migrate from-docker ${project}`;
    warnings.push(printable(`volume ${problem}; ${fix}`));
  });
  return warnings.sort();
}
