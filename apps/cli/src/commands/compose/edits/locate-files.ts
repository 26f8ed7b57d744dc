import { stat } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import type { SourceInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { Command } from "commander";
import type { Invocation } from "../invocation.js";
import type { ComposeOptions } from "../project.js";
import { loadUnderOwnName } from "../source/other-directory.js";
import { portablePath } from "../source/paths.js";
import { fetchSourceInfo } from "../source/recorded.js";

/**
 * Returns an invocation that loads the files of a deployed project, if this computer has them. The
 * command's own files come first. Otherwise the project's source says where they are.
 */
export async function locateFiles(
  invocation: Invocation,
  project: string,
): Promise<Invocation | undefined> {
  const { file, envFile } = invocation.command.parent?.opts<ComposeOptions>() ?? {};
  if (file !== undefined) return invocation;

  const source = await fetchSourceInfo(invocation.context.api, project);
  const found = await loadUnderOwnName(invocation);
  if (found?.name === project) {
    const usesOwnFiles = source === undefined || envFile !== undefined;
    if (usesOwnFiles || !wasDeployedWithOptions(found, source)) return invocation;
  }

  if (source === undefined) return undefined;
  const areHere = await Promise.all([...source.composeFiles, ...source.envFiles].map(isFile));
  return areHere.every(Boolean) ? withRecordedOptions(invocation, project, source) : undefined;
}

/** Tells whether a directory's project was deployed from other files than it has by default. */
function wasDeployedWithOptions(found: Project, source: SourceInfo): boolean {
  if (portablePath(found.directory) !== source.directory) return false;
  // An override file that was added since is an edit, so only the deployed files are compared.
  const leadingFiles = found.files.slice(0, source.composeFiles.length).map(portablePath);
  return source.envFiles.length > 0 || !isDeepStrictEqual(leadingFiles, source.composeFiles);
}

/** Returns the invocation as if it had the options and the directory of the project's last `up`. */
function withRecordedOptions(
  { context, environment }: Invocation,
  project: string,
  source: SourceInfo,
): Invocation {
  const options: ComposeOptions = {
    projectName: project,
    projectDirectory: source.directory,
    file: [...source.composeFiles],
    envFile: [...source.envFiles],
    profile: [...source.profiles],
  };
  const compose = new Command("compose");
  for (const [name, value] of Object.entries(options)) compose.setOptionValue(name, value);
  const command = compose.command("up");
  return { context, command, environment: { ...environment, PWD: source.directory } };
}

async function isFile(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  return found?.isFile() === true;
}
