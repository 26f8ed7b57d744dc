// A move from Docker edits none of the user's files. It remembers how each project was started instead.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import type { LoadOptions } from "@flotilla/compose";
import { messageOf } from "@flotilla/internal";
import type { Environment } from "../context.js";
import { DeployError } from "../errors.js";

const FILE_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/** The options with which a moved project loads as it ran under Docker. Paths are absolute. */
export interface Remembered {
  readonly name: string;
  readonly directory: string;
  readonly files: readonly string[];
  /** The files that are read instead of `.env`. */
  readonly envFiles: readonly string[];
  readonly hasDefaultName: boolean;
  readonly hasDefaultFiles: boolean;
  /** A Compose file that the move has written, to merge last. */
  readonly overrideFile?: string;
  /** An env file that the move has written. It is read first, so that the user's files override it. */
  readonly variablesFile?: string;
  /** Variables such as HOME. They override the shell's, which differ under sudo. */
  readonly identity: Readonly<Record<string, string>>;
}

/** Returns the directory with the journal and the remembered options of moves. */
export function migrateDirectory(environment: Environment): string {
  return resolve(environment["FLOTILLA_MIGRATE_DIR"] || "/var/lib/flotilla-migrate");
}

/** Returns the file that lists the moved projects of a folder, given its real path. */
export function folderRecordPath(environment: Environment, folder: string): string {
  const digest = createHash("sha256").update(folder).digest("hex").slice(0, 16);
  return join(migrateDirectory(environment), `folder-${digest}.json`);
}

/** Reads a file of {@link folderRecordPath}. */
export function readFolderRecord(path: string): Remembered[] {
  if (!existsSync(path)) return [];
  try {
    return (JSON.parse(readFileSync(path, "utf8")) as { projects: Remembered[] }).projects;
  } catch (cause) {
    const message = `cannot read the options of the moved project: ${messageOf(cause)}`;
    throw new DeployError("unreadable-options", message, {
      hint: `fix or delete ${path}; --project-directory ignores it`,
      cause,
    });
  }
}

/** Tells whether a project has moved from the Docker of this computer. */
export function hasMoved(
  environment: Environment,
  { name, directory }: Pick<Remembered, "name" | "directory">,
): boolean {
  const path = folderRecordPath(environment, realPathOf(directory));
  try {
    return readFolderRecord(path).some((project) => project.name === name);
  } catch {
    // `--project-directory` is the way around a damaged record.
    return false;
  }
}

/** Returns the options that a move from Docker has remembered, as far as the caller gives none. */
export function rememberedOptions(given: LoadOptions): Partial<LoadOptions> {
  const { environment = {}, cwd, projectDirectory } = given;
  const listed = environment["COMPOSE_FILE"];
  // A script's `docker compose` means the moved project, however it names that.
  const isForwarded = environment["FLOTILLA_GUARD"] === "forwarded";
  if ((projectDirectory || listed) && !isForwarded) return {};

  const separator = environment["COMPOSE_PATH_SEPARATOR"] || delimiter;
  const named = given.files?.length || !listed ? (given.files ?? []) : listed.split(separator);
  const files = named.map((file) => resolve(realPathOf(resolve(cwd)), file));
  const name = given.name || environment["COMPOSE_PROJECT_NAME"];
  const folder = realPathOf(resolve(cwd, projectDirectory ?? ""));
  const moved = findRemembered(environment, folder, { files, name });
  if (moved === undefined) return {};
  if (projectDirectory && realPathOf(moved.directory) !== folder) return {};

  const needsFiles = !moved.hasDefaultFiles || moved.overrideFile !== undefined;
  const envFiles = given.envFiles ?? environment["COMPOSE_ENV_FILES"]?.split(",");
  return {
    projectDirectory: moved.directory,
    environment: { ...environment, ...moved.identity },
    envFiles: envFilesOf(moved, envFiles),
    ...(needsFiles && { files: filesOf(moved) }),
    ...(!name && !moved.hasDefaultName && { name: moved.name }),
  };
}

/** Finds the moved project that a command means with these `-f` and `-p` options. */
function findRemembered(
  environment: Environment,
  cwd: string,
  given: { readonly files: readonly string[]; readonly name: string | undefined },
): Remembered | undefined {
  if (!existsSync(migrateDirectory(environment))) return undefined;
  const files = given.files.map((file) => realPathOf(resolve(cwd, file)));
  const [first] = given.files;
  const start = first === undefined ? cwd : realPathOf(dirname(resolve(cwd, first)));
  const candidates = projectsAround(environment, start).filter(
    (project) => files.length === 0 || project.files.map(realPathOf).join() === files.join(),
  );
  // Another project in this folder must not get the moved one's secrets and data paths.
  if (given.name) return candidates.find(({ name }) => name === given.name);
  if (candidates.length === 1) return candidates[0];
  return candidates.find(
    ({ hasDefaultName, hasDefaultFiles }) => hasDefaultName && hasDefaultFiles,
  );
}

/** Returns all Compose files of a moved project, in merge order. */
export function filesOf({ files, overrideFile }: Remembered): string[] {
  return overrideFile === undefined ? [...files] : [...files, overrideFile];
}

/** Returns the values for `--env-file`. Those that the command gives replace the user's earlier ones. */
export function envFilesOf(
  project: Remembered,
  given: readonly string[] = project.envFiles,
): string[] {
  const { variablesFile, directory } = project;
  if (variablesFile === undefined) return [...given];
  if (given.length > 0) return [variablesFile, ...given];
  const usual = join(directory, ".env");
  const hasUsual = statSync(usual, { throwIfNoEntry: false })?.isFile();
  return hasUsual ? [variablesFile, usual] : [variablesFile];
}

/** Resolves the links in a path, if it exists. */
export function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}

/** Searches a folder and its parents, as far as Compose searches for a file. */
function projectsAround(environment: Environment, start: string): Remembered[] {
  for (let folder = start; ; folder = dirname(folder)) {
    const projects = readFolderRecord(folderRecordPath(environment, folder));
    const hasFile = FILE_NAMES.some((name) => existsSync(join(folder, name)));
    if (projects.length > 0 || hasFile || folder === dirname(folder)) return projects;
  }
}
