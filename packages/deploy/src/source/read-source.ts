// Collects the files that `up` sends as the source of its revision.

import { readFile, stat } from "node:fs/promises";
import type { ProjectSource, SourceFile } from "@flotilla/client";
import { harmless, SOURCE_LIMITS } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import type { DeployContext } from "../context.js";
import { portablePath } from "./paths.js";

/** The mode of input that is no regular file, such as a pipe. */
const PRIVATE_MODE = 0o600;

/**
 * Returns the source of a project. `wholeProject` has all profiles, and adds the files of inactive
 * services. A file that does not fit within the limit is listed without its content.
 */
export async function readSource(
  project: Project,
  wholeProject: Project = project,
): Promise<ProjectSource> {
  const inputs = project.inputs?.();
  const loaded = new Map([
    ...(wholeProject.inputs?.().contents ?? []),
    ...(inputs?.contents ?? []),
  ]);
  // The files without which the project does not load get the room first.
  const allPaths = new Set([...loaded.keys(), ...secretAndConfigFiles(wholeProject)]);
  const paths = [...allPaths].slice(0, SOURCE_LIMITS.files);

  const files: SourceFile[] = [];
  let roomBytes = SOURCE_LIMITS.bytes - Buffer.byteLength(paths.join(""));
  for (const path of paths) {
    const file = await readSourceFile(path, loaded.get(path), roomBytes);
    if (file === undefined) continue;
    files.push(file);
    roomBytes -= Buffer.byteLength(file.content ?? "", "base64");
  }

  return {
    directory: portablePath(project.directory),
    composeFiles: project.files.map(portablePath),
    hasDefaultFiles: inputs?.hasDefaultFiles ?? false,
    envFiles: inputs?.envFiles.map(portablePath) ?? [],
    profiles: inputs?.profiles ?? [],
    defaultProfiles: inputs?.defaultProfiles ?? [],
    files,
  };
}

/** Lists the files of `secrets` and `configs`. The cluster never stores a secret that only builds use. */
function secretAndConfigFiles({ services, secrets, configs }: Project): string[] {
  const definitions = Object.values(services);
  const buildUses = definitions.flatMap((service) => service.build?.secrets ?? []);
  const containerUses = definitions.flatMap((service) => service.secrets ?? []);
  const buildOnly = new Set(buildUses.map((use) => use.source));
  for (const use of containerUses) buildOnly.delete(use.source);

  const storedSecrets = Object.entries(secrets).filter(([name]) => !buildOnly.has(name));
  return [...storedSecrets, ...Object.entries(configs)].flatMap(([, { file }]) => file ?? []);
}

/** Returns undefined for a file that cannot be read, which only an inactive service can have. */
async function readSourceFile(
  path: string,
  loaded: Uint8Array | undefined,
  roomBytes: number,
): Promise<SourceFile | undefined> {
  const stats = await stat(path).catch(() => undefined);
  const regular = stats?.isFile() ? stats : undefined;
  const size = loaded?.length ?? regular?.size;
  if (size === undefined) return undefined;

  const file = { path: portablePath(path), mode: regular ? regular.mode & 0o777 : PRIVATE_MODE };
  if (size > roomBytes) return file;

  const bytes = loaded ?? (await readFile(path).catch(() => undefined));
  return bytes && { ...file, content: Buffer.from(bytes).toString("base64") };
}

/** Warns of the files that a source lists without their content. */
export function warnOfOmittedFiles({ warn }: DeployContext, { files }: ProjectSource): void {
  const omitted = files.filter((file) => file.content === undefined).map((file) => file.path);
  if (omitted.length === 0) return;
  const reason = `a revision keeps at most ${SOURCE_LIMITS.bytes / 1024} KiB of the project's files`;
  const message = `compose checkout will lack ${omitted.join(", ")}: ${reason}`;
  warn({ code: "source-incomplete", message: harmless(message) });
}
