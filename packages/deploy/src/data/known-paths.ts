import type { ProjectPaths } from "@flotilla/client";
import type { KnownPaths } from "@flotilla/compose/convert";
import { type DataFacts, machinesOf } from "./groups.js";

/** The paths of a project that mounts none. */
export const NO_PATHS: ProjectPaths = { mounts: [], storedFiles: [], overrides: [], edits: [] };

/** Returns a project's stored paths as the converter takes them. */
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
