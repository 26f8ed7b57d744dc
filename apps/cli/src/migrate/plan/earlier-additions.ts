// The way back gives Docker's Compose the files of a move, so the labels of its containers name them.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { loadProject } from "@flotilla/compose";
import { isAddition } from "@flotilla/deploy/internal";
import type { Environment } from "../../options/global-options.js";
import { type Additions, readOverride } from "../journal/folders.js";
import type { Location } from "./locate.js";

/** Returns a location whose `files` and `envFiles` are only the user's. */
export function withoutAdditions(
  location: Location,
  project: string,
  environment: Environment,
): Location {
  const isOfMove = (path: string): boolean => isAddition(environment, project, path);
  const additions = [...location.files, ...location.envFiles].filter(isOfMove);
  if (additions.length === 0) return location;

  const files = location.files.filter((file) => !isOfMove(file));
  const envFiles = location.envFiles.filter((file) => !isOfMove(file));
  // Compose reads `.env` beside the move's variables only if it is named too.
  const isDefault = envFiles.join() === join(location.directory, ".env");
  return {
    ...location,
    files,
    envFiles: isDefault ? [] : envFiles,
    earlierAdditions: [...(location.earlierAdditions ?? []), ...additions],
  };
}

/** Returns the variables that earlier moves have kept. */
export async function earlierVariables(location: Location): Promise<Additions["variables"]> {
  const envFiles = earlierFiles(location, ".env");
  if (envFiles.length === 0) return {};
  const stdin = Readable.from(["services: {}"]);
  const options = { cwd: location.directory, name: "earlier", files: ["-"], stdin, envFiles };
  return (await loadProject(options)).environment;
}

/**
 * Returns the mounts and runtimes that earlier moves have given these services. A manager's data paths
 * cannot be found again, because the new labels have the server's view of the folder.
 */
export async function earlierServices(
  location: Location,
  names: readonly string[],
): Promise<Additions["services"]> {
  const kept: Record<string, object> = {};
  for (const file of earlierFiles(location, ".yaml")) {
    const { services } = await readOverride(file);
    for (const name of names) {
      // Each move decides the placement again.
      const keys = Object.entries(services[name] ?? {}).filter(([key]) => key !== "deploy");
      if (keys.length > 0) kept[name] = { ...kept[name], ...Object.fromEntries(keys) };
    }
  }
  return kept;
}

function earlierFiles({ earlierAdditions = [] }: Location, extension: string): string[] {
  return earlierAdditions.filter((path) => path.endsWith(extension) && existsSync(path));
}
