// Decides whether a command means a project that has moved from Docker, and completes its options.
import { existsSync, statSync } from "node:fs";
import { delimiter, dirname, resolve } from "node:path";
import type { LoadOptions } from "@flotilla/compose";
import type { Environment } from "../context.js";
import {
  envFilesOf,
  hasDefaultFile,
  isAddition,
  migrateDirectory,
  projectsAround,
  type Remembered,
  realPathOf,
} from "./remembered.js";

/** The options with which a command chooses its project, from flags or variables. Paths are absolute. */
interface Choice {
  readonly environment: Environment;
  readonly name: string | undefined;
  /** It is empty if the command names no file. `-` is standard input. */
  readonly files: readonly string[];
  readonly envFiles: readonly string[] | undefined;
  /** The real path of `--project-directory`, or else of the first file's or the current directory. */
  readonly folder: string;
  readonly hasProjectDirectory: boolean;
}

/** Tells whether a command is a `docker compose` that the guard of a moved project has forwarded. */
export function isForwarded(environment: Environment): boolean {
  return environment["FLOTILLA_GUARD"] === "forwarded";
}

/** Returns the options that a move from Docker has remembered, as far as the caller gives none. */
export async function rememberedOptions(given: LoadOptions): Promise<Partial<LoadOptions>> {
  const { environment = {} } = given;
  // A script's `docker compose` means the moved project, however it names that.
  if (given.projectDirectory && !isForwarded(environment)) return {};
  if (!existsSync(migrateDirectory(environment))) return {};

  const choice = choiceOf(given);
  const projects = projectsAround(environment, choice.folder).filter(
    (project) =>
      realPathOf(project.directory) === choice.folder ||
      (!choice.hasProjectDirectory && hasUsualFiles(project, choice)),
  );
  if (projects.length === 0) return {};

  // Another project in this folder must not get the moved one's secrets and data paths.
  const name = choice.name ?? (await impliedName(projects, given, choice));
  const moved = projects.find((project) => project.name === name);
  return moved === undefined ? {} : { ...optionsOf(moved, choice), name };
}

function choiceOf(given: LoadOptions): Choice {
  const { environment = {}, projectDirectory } = given;
  const cwd = realPathOf(resolve(given.cwd));
  const absolute = (paths: readonly string[]): string[] =>
    paths.filter(Boolean).map((path) => (path === "-" ? path : resolve(cwd, path)));

  const separator = environment["COMPOSE_PATH_SEPARATOR"] || delimiter;
  const listed = environment["COMPOSE_FILE"]?.split(separator) ?? [];
  const files = absolute(given.files?.length ? given.files : listed);
  const envFiles = given.envFiles ?? environment["COMPOSE_ENV_FILES"]?.split(",");
  const first = files.find((file) => file !== "-");
  return {
    environment,
    name: given.name || environment["COMPOSE_PROJECT_NAME"] || undefined,
    files,
    envFiles: envFiles && absolute(envFiles),
    folder: realPathOf(resolve(cwd, projectDirectory || dirname(first ?? "."))),
    hasProjectDirectory: Boolean(projectDirectory),
  };
}

/** Returns the name of the project that a command without `-p` means, if that can be found. */
async function impliedName(
  projects: readonly Remembered[],
  given: LoadOptions,
  choice: Choice,
): Promise<string | undefined> {
  const candidates = projects.filter((project) => hasUsualFiles(project, choice));
  const usual =
    candidates.length === 1
      ? candidates[0]
      : candidates.find(({ hasDefaultName, hasDefaultFiles }) => hasDefaultName && hasDefaultFiles);
  if (usual === undefined) return nameInFiles(given, choice);
  if (!usual.hasDefaultName) return usual.name;

  // An edit or an `--env-file` may name another project.
  return (await nameInFiles({ ...given, ...optionsOf(usual, choice) }, choice)) ?? usual.name;
}

/** Returns the name that the files give a project, unless they have an error or can be read only once. */
async function nameInFiles(options: LoadOptions, choice: Choice): Promise<string | undefined> {
  const isRegular = (path: string): boolean =>
    statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  if (![...choice.files, ...(choice.envFiles ?? [])].every(isRegular)) return undefined;

  const { findProjectName } = await import("@flotilla/compose/internal");
  // The caller's own load reports the error.
  return findProjectName(options).catch(() => undefined);
}

/** Tells whether a command names no files, or those with which Docker ran the project. */
function hasUsualFiles(project: Remembered, choice: Choice): boolean {
  const listOf = (files: readonly string[]): string =>
    userFilesOf(project, files, choice.environment).map(realPathOf).join();
  return choice.files.length === 0 || listOf(choice.files) === listOf(project.files);
}

/** Leaves out the files of moves. The record of a project that 0.6.0 has moved twice lists one, as do hints. */
function userFilesOf(
  { name }: Remembered,
  files: readonly string[],
  environment: Environment,
): string[] {
  return files.filter((file) => !isAddition(environment, name, file));
}

/** Returns the options that load a moved project with the move's additions, apart from its name. */
function optionsOf(moved: Remembered, choice: Choice): Partial<LoadOptions> {
  const { environment } = choice;
  const { name, directory, overrideFile } = moved;
  const earlier = moved.files.filter((file) => isAddition(environment, name, file));
  const additions = {
    environment: { ...environment, ...moved.identity },
    envFiles: envFilesOf(moved, choice.envFiles),
    overrideFiles: overrideFile === undefined ? earlier : [...earlier, overrideFile],
  };

  // Docker remembers no `-f`, so a script without one means the default files.
  const searches = moved.hasDefaultFiles || (isForwarded(environment) && hasDefaultFile(directory));
  if (choice.files.length === 0 && searches) {
    // The search starts in the project's folder, because COMPOSE_FILE in its `.env` is relative to that.
    const isPinned = choice.hasProjectDirectory || dirname(moved.files[0] ?? "") !== directory;
    return { ...additions, cwd: directory, ...(isPinned && { projectDirectory: directory }) };
  }
  const files = hasUsualFiles(moved, choice) ? moved.files : choice.files;
  return {
    ...additions,
    files: userFilesOf(moved, files, environment),
    projectDirectory: directory,
  };
}
