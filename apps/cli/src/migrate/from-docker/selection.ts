import { CliError } from "../../errors.js";
import type { DockerVolume } from "../docker/types.js";
import type { Inventory } from "../plan/inventory.js";

/** The projects that the user has asked to move. */
export interface Selection {
  /** None means all. */
  readonly names: readonly string[];
  readonly except: readonly string[];
}

/** Returns the selected projects that have not moved yet. Throws for a name that Docker does not know. */
export function selectProjects(
  { names, except }: Selection,
  { projects }: Pick<Inventory, "projects">,
  moved: readonly string[],
  volumes: readonly DockerVolume[],
): string[] {
  const known = [...projects.keys()].sort();
  const list = known.length > 0 ? [`its projects are ${known.join(", ")}`] : [];

  // A misspelt exception would move the project that was to stay.
  const withVolumes = volumes.map(({ Labels }) => Labels?.["com.docker.compose.project"]);
  const misspelt = except.find((name) => ![...known, ...moved, ...withVolumes].includes(name));
  if (misspelt !== undefined) {
    throw new CliError(`cannot leave out ${misspelt}: Docker has no such project`, {
      code: "not-found",
      hint: list[0] ?? "it has no projects that could move",
    });
  }

  const wanted = (names.length > 0 ? names : known).filter(
    (name) => !moved.includes(name) && !except.includes(name),
  );
  const unknown = wanted.find((name) => !projects.has(name));
  if (unknown === undefined) return wanted;
  throw new CliError(`Docker has no project ${unknown} that could move`, {
    code: "not-found",
    hint: [...list, "a project needs containers; docker compose create makes them"].join("; "),
  });
}
