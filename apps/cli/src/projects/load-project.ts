import type { LoadOptions, Project } from "@flotilla/compose";
import { DeployError, rememberedOptions } from "@flotilla/deploy/internal/light";
import type { Command } from "commander";
import { CliError, fromDeployError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { printable } from "../output/printable.js";

/** The options of `flotilla compose`, which precede the verb. */
export interface ComposeOptions {
  readonly file?: string[];
  readonly projectName?: string;
  readonly profile?: string[];
  readonly envFile?: string[];
  readonly projectDirectory?: string;
}

/** Loads the project for a verb of `flotilla compose`, and prints its warnings. */
export async function loadComposeProject(
  command: Command,
  environment: Environment,
  {
    quiet = false,
    ...overrides
  }: Pick<LoadOptions, "services" | "profiles" | "files" | "name" | "projectDirectory"> & {
    quiet?: boolean;
  } = {},
): Promise<Project> {
  const options = command.parent?.opts<ComposeOptions>() ?? {};
  const { loadProject } = await import("@flotilla/compose");
  const given: LoadOptions = {
    cwd: process.cwd(),
    environment,
    files: options.file,
    name: options.projectName,
    profiles: options.profile,
    envFiles: options.envFile,
    projectDirectory: options.projectDirectory,
    // Opens standard input only if a file is `-`.
    stdin: readStdin(),
  };
  const isLocated = overrides.files || overrides.projectDirectory;
  const project = await withComposeErrors(async () => {
    const remembered = isLocated ? {} : await rememberedOptions(given);
    return loadProject({ ...given, ...remembered, ...overrides });
  });
  if (!quiet) await printLoadWarnings(project);
  return project;
}

/** Prints the warnings about a project's files. */
export async function printLoadWarnings({ warnings }: Project): Promise<void> {
  const { formatLocation } = await import("@flotilla/compose");
  for (const { message, location } of warnings) {
    const place = location === undefined ? "" : `${formatLocation(location)}: `;
    process.stderr.write(`WARNING: ${printable(place + message)}\n`);
  }
}

const stdinChunks: Uint8Array[] = [];

/** A command may load its project twice, so the input is replayed. The loader limits its size. */
async function* readStdin(): AsyncGenerator<Uint8Array> {
  yield* [...stdinChunks];
  for await (const chunk of process.stdin.readableEnded ? [] : process.stdin) {
    stdinChunks.push(chunk);
    yield chunk;
  }
}

/** Runs `action`, and converts an error of the loading to a {@link CliError} with the same hint. */
export async function withComposeErrors<T>(action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (DeployError.is(error)) throw fromDeployError(error);
    const { ComposeError } = await import("@flotilla/compose");
    if (!ComposeError.is(error)) throw error;
    const { code, hint, details } = error;
    const exitCode = code === "invalid-argument" ? 2 : 1;
    throw new CliError(error.message, { code, hint, details, exitCode, cause: error });
  }
}

/** Tells whether a project could not be loaded because no Compose file was named or found. */
export function isMissingComposeFile(error: unknown): boolean {
  return error instanceof CliError && error.message.startsWith("no Compose file");
}
