// A move from Docker edits none of the user's files. It remembers how each project was started instead.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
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

/** Tells whether a path is the `overrideFile` or `variablesFile` of any move of this project. */
export function isAddition(environment: Environment, project: string, path: string): boolean {
  const folder = dirname(path);
  // Docker's snap reads copies in a folder of its own.
  const isInPlace =
    realPathOf(folder) === realPathOf(migrateDirectory(environment)) ||
    basename(folder) === "flotilla-migrate";
  const [, owner] = /^(.+)-[\da-f]{8}\.(?:yaml|env)$/.exec(basename(path)) ?? [];
  return isInPlace && owner === project;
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

/** Tells whether a folder has a Compose file that needs no `-f`. */
export function hasDefaultFile(folder: string): boolean {
  return FILE_NAMES.some((name) => existsSync(join(folder, name)));
}

/** Returns the moved projects of a folder. It searches the parents as far as Compose searches for a file. */
export function projectsAround(environment: Environment, start: string): Remembered[] {
  for (let folder = start; ; folder = dirname(folder)) {
    const projects = readFolderRecord(folderRecordPath(environment, folder));
    if (projects.length > 0 || hasDefaultFile(folder) || folder === dirname(folder))
      return projects;
  }
}
