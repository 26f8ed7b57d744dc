import type { Client, MachineInfo, ProjectPaths } from "@flotilla/client";
import type { KnownPaths } from "@flotilla/compose/convert";
import { type DataFacts, machinesOf } from "./groups.js";

/** The paths of a project that mounts none, or that was never deployed. */
export const NO_PATHS: ProjectPaths = { mounts: [], storedFiles: [], overrides: [], edits: [] };

/**
 * Reads a project's local paths from a manager of 0.5.0, which lists only the overrides of one machine.
 * `local` is the machine that runs this command.
 */
export async function readOverrides(
  api: Client,
  project: string,
  local: MachineInfo | undefined,
): Promise<ProjectPaths> {
  if (local === undefined) return NO_PATHS;

  const { mounts, storedFiles } = await api.volumes.localPaths(project, local.id);
  const overrides = mounts.map((mount) => ({ ...mount, machine: local.id }));
  return { ...NO_PATHS, storedFiles, overrides };
}

/** Returns those records as the converter takes them. */
export function knownPathsOf(paths: ProjectPaths, facts: DataFacts): KnownPaths {
  const configs = paths.storedFiles
    .filter((file) => file.startsWith("config:"))
    .map((file) => file.slice("config:".length));
  const overrides = paths.overrides.map((override) => {
    const isUp = facts.machines.some(({ id }) => id === override.machine);
    const runsOnlyThere = machinesOf(override.service, facts).every(
      (id) => id === override.machine,
    );
    return { ...override, isInEffect: isUp && runsOnlyThere };
  });
  return { mounts: paths.mounts, configs, overrides };
}
