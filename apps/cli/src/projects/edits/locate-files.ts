import { stat } from "node:fs/promises";
import type { SourceInfo } from "@flotilla/client";
import { fetchSourceInfo, loadsWithoutOptions } from "@flotilla/deploy/internal";
import { Command } from "commander";
import type { Invocation } from "../invocation.js";
import type { ComposeOptions } from "../load-project.js";
import { loadUnderOwnName } from "../source/other-directory.js";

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
  const isOwnDirectory = found?.name === project;
  if (isOwnDirectory && (envFile !== undefined || loadsWithoutOptions(source))) return invocation;

  if (source === undefined) return undefined;
  const areHere = await Promise.all([...source.composeFiles, ...source.envFiles].map(isFile));
  return areHere.every(Boolean) ? withRecordedOptions(invocation, project, source) : undefined;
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
    // A search also finds an override file that was added since.
    file: source.hasDefaultFiles ? [] : [...source.composeFiles],
    envFile: [...source.envFiles],
    profile: [...source.profiles],
  };
  const compose = new Command("compose");
  for (const [name, value] of Object.entries(options)) compose.setOptionValue(name, value);
  const command = compose.command("up");
  return {
    context,
    command,
    environment: { ...environment, PWD: source.directory, COMPOSE_FILE: undefined },
  };
}

async function isFile(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  return found?.isFile() === true;
}
