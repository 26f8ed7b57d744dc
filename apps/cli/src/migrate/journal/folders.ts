// Writes the options that `flotilla compose` reads in the folder of a moved project.

import { createHash, randomBytes } from "node:crypto";
import { readFile, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Project } from "@flotilla/compose";
import {
  envFilesOf,
  filesOf,
  folderRecordPath,
  type Remembered,
  readFolderRecord,
  realPathOf,
} from "@flotilla/deploy/internal";
import { replaceFile } from "@flotilla/internal/node";
import { parse } from "yaml";
import type { Environment } from "../../options/global-options.js";
import type { MovedProject, ProjectOptions } from "./records.js";

/** The settings that a project's own files lack. */
export interface Additions {
  readonly variables: Readonly<Record<string, string>>;
  /** Compose keys, by service. */
  readonly services: Readonly<Record<string, object>>;
  /** Compose keys for each service that does not state them, also for later ones. */
  readonly defaults?: object;
}

/**
 * Writes a project's additions into `directory`, for the owner of its folder. Each move uses new
 * names, because older revisions and Docker's containers may refer to earlier files.
 */
export async function writeAdditions(
  directory: string,
  project: Remembered,
  { variables, services, defaults = {} }: Additions,
): Promise<Remembered> {
  const { uid } = await stat(project.directory);
  async function write(extension: string, text: string): Promise<string> {
    const path = join(directory, `${project.name}-${randomBytes(4).toString("hex")}.${extension}`);
    await replaceFile(path, text, { exactMode: 0o600, owner: { uid, gid: -1 } });
    return path;
  }

  const lines = envText(variables);
  const hasDefaults = Object.keys(defaults).length > 0;
  const model = hasDefaults ? { services, "x-flotilla-engine-defaults": defaults } : { services };
  const hasOverride = hasDefaults || Object.keys(services).length > 0;
  return {
    ...project,
    ...(lines.length > 0 && { variablesFile: await write("env", lines) }),
    ...(hasOverride && { overrideFile: await write("yaml", overrideText(model)) }),
  };
}

/** Reads the Compose file of {@link writeAdditions}. */
export async function readOverride(path: string): Promise<Pick<Additions, "services">> {
  const text = await readFile(path, "utf8");
  // The user may have edited it, so it need not be JSON.
  return { services: {}, ...parse(text.replaceAll("$$", "$")) };
}

/**
 * Returns the path of a move's Compose file with only these services, which is a copy if the file has
 * others. Docker's Compose would take each of those for a service without an image.
 */
export async function narrowOverride(
  path: string,
  { name, services, disabledServices }: Pick<Project, "name" | "services" | "disabledServices">,
): Promise<string> {
  const model = await readOverride(path);
  const entries = Object.entries(model.services);
  const kept = entries.filter(
    ([service]) => Object.hasOwn(services, service) || disabledServices.includes(service),
  );
  if (kept.length === entries.length) return path;

  const text = overrideText({ ...model, services: Object.fromEntries(kept) });
  const digest = createHash("sha256").update(text).digest("hex").slice(0, 8);
  const copy = join(dirname(path), `${name}-${digest}.yaml`);
  const { uid } = await stat(path);
  await replaceFile(copy, text, { exactMode: 0o600, owner: { uid, gid: -1 } });
  return copy;
}

function overrideText(model: object): string {
  return JSON.stringify(model, undefined, 2).replaceAll("$", () => "$$");
}

/** Returns the content of an env file with these variables. */
export function envText(variables: Additions["variables"]): string {
  const lines = Object.entries(variables).map(([name, value]) => `${name}=${quoted(value)}\n`);
  return lines.join("");
}

function quoted(value: string): string {
  const escaped = value
    .replace(/["$\\]/g, "\\$&")
    .replaceAll("\n", "\\n")
    .replaceAll("\r", "\\r");
  return `"${escaped}"`;
}

/** Returns the options that load a moved project as it ran under Docker. */
export function optionsOf({
  remembered,
  profiles,
}: Pick<MovedProject, "remembered" | "profiles">): ProjectOptions {
  const { name, directory } = remembered;
  return {
    name,
    directory,
    files: filesOf(remembered),
    envFiles: envFilesOf(remembered),
    profiles,
  };
}

/** Makes a project's options the defaults of its folder. */
export function remember(environment: Environment, project: Remembered): Promise<void> {
  return replaceEntry(environment, project, [project]);
}

/** Undoes {@link remember}. The additions stay, because Docker's containers may refer to them. */
export function forget(environment: Environment, project: Remembered): Promise<void> {
  return replaceEntry(environment, project, []);
}

async function replaceEntry(
  environment: Environment,
  { name, directory }: Remembered,
  entries: readonly Remembered[],
): Promise<void> {
  const path = folderRecordPath(environment, realPathOf(directory));
  const projects = [...readFolderRecord(path).filter((other) => other.name !== name), ...entries];
  if (projects.length === 0) return rm(path, { force: true });
  await replaceFile(path, `${JSON.stringify({ projects }, undefined, 2)}\n`, { exactMode: 0o644 });
}
