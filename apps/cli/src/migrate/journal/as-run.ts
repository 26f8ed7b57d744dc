// Stores the Compose file that describes a project's containers, and decides when a move deploys it.
import { createHash, randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Remembered } from "@flotilla/deploy/internal";
import { replaceFile } from "@flotilla/internal/node";
import type { ComposeText } from "../plan/as-run/compose-text.js";
import { type Additions, envText, optionsOf, writeAdditions } from "./folders.js";
import type { MovedProject, ProjectOptions } from "./records.js";

/** The files that a move will write for a project. */
export interface PlannedFiles {
  readonly remembered: Remembered;
  readonly profiles: readonly string[];
  readonly additions: Additions;
  readonly asRun: ComposeText;
  /** Present if the project's own files agree with its containers: their content, by path. */
  readonly inputs?: ReadonlyMap<string, Uint8Array> | undefined;
  /** The project has no files, so `asRun` becomes the one that `remembered` names. */
  readonly isGenerated?: boolean;
}

/** The part of a project's record that names its files. */
export type StoredFiles = Pick<MovedProject, "remembered" | "profiles" | "asRun">;

/** Writes a project's files, which only the owner of its folder may read. */
export async function storeFiles(directory: string, planned: PlannedFiles): Promise<StoredFiles> {
  const { profiles, asRun } = planned;
  if (planned.isGenerated) {
    const { remembered } = planned;
    const options = { exactMode: 0o600, directoryMode: 0o700 };
    await replaceFile(join(remembered.directory, ".env"), envText(asRun.variables), options);
    await replaceFile(join(remembered.directory, "compose.yaml"), asRun.text, options);
    return { remembered, profiles };
  }
  return storeBeside(directory, planned);
}

/** Like {@link storeFiles}, and writes only to `directory`. */
export async function storeBeside(directory: string, planned: PlannedFiles): Promise<StoredFiles> {
  const { profiles, asRun, inputs, isGenerated } = planned;
  const own = isGenerated ? { ...planned.remembered, directory } : planned.remembered;
  const remembered = await writeAdditions(directory, own, planned.additions);

  const { uid } = await stat(own.directory);
  const stem = join(directory, `${own.name}-${randomBytes(4).toString("hex")}.as-run`);
  const [file, envFile] = [`${stem}.yaml`, `${stem}.env`];
  const options = { exactMode: 0o600, owner: { uid, gid: -1 } };
  await replaceFile(envFile, envText(asRun.variables), options);
  await replaceFile(file, asRun.text, options);

  const digests = [...(inputs ?? [])].map(([path, content]) => [path, digestOf(content)]);
  const unless = inputs && { unlessUnchanged: Object.fromEntries(digests) };
  return { remembered, profiles, asRun: { file, envFile, ...unless } };
}

/** Returns the options that load a project as Docker runs it. Its files may have changed since the plan. */
export function runningOptionsOf(project: StoredFiles): ProjectOptions {
  const { asRun } = project;
  const options = optionsOf(project);
  if (asRun === undefined || areUnchanged(asRun.unlessUnchanged, options)) return options;
  return { ...options, files: [asRun.file], envFiles: [asRun.envFile] };
}

/** Returns the folder for a generated file. It never chooses one whose files the user has edited. */
export async function generatedFolder(
  directory: string,
  project: string,
  { text, variables }: ComposeText,
): Promise<string> {
  const isFree = async (path: string, wanted: string): Promise<boolean> =>
    !existsSync(path) || (await readFile(path, "utf8")) === wanted;
  for (let count = 1; ; count++) {
    const folder = join(directory, "projects", count === 1 ? project : `${project}.${count}`);
    const hasRoom = await isFree(join(folder, "compose.yaml"), text);
    if (hasRoom && (await isFree(join(folder, ".env"), envText(variables)))) return folder;
  }
}

function areUnchanged(
  digests: Readonly<Record<string, string>> | undefined,
  { directory, envFiles }: ProjectOptions,
): boolean {
  if (digests === undefined) return false;
  const usual = join(directory, ".env");
  const isRead = envFiles.length === 0 || envFiles.includes(usual);
  const hasNewEnvFile = isRead && existsSync(usual) && !Object.hasOwn(digests, usual);
  const isSame = ([path, digest]: [string, string]): boolean =>
    existsSync(path) && digestOf(readFileSync(path)) === digest;
  return !hasNewEnvFile && Object.entries(digests).every(isSame);
}

function digestOf(content: Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}
