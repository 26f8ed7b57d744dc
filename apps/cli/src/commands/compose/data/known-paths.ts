import type { Client, MachineInfo, ProjectPaths } from "@flotilla/client";
import type { KnownPaths } from "@flotilla/compose/convert";
import { ifAbsent } from "../ownership.js";
import { type DataFacts, machinesOf } from "./groups.js";

/** The paths of a project that mounts none, or that was never deployed. */
export const NO_PATHS: ProjectPaths = { mounts: [], storedFiles: [], overrides: [], edits: [] };

/** Reads the cluster's records of a project's local paths. `local` is the machine that runs this command. */
export async function readProjectPaths(
  api: Client,
  project: string,
  local: MachineInfo | undefined,
): Promise<ProjectPaths> {
  const paths = await api.volumes.projectPaths(project).catch(ifAbsent);
  if (paths !== undefined || local === undefined) return paths ?? NO_PATHS;

  // A manager of 0.5.0 lists only the overrides of one machine.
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
