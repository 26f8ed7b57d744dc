import type { LoadOptions, Project } from "@flotilla/compose";
import type { Command } from "commander";
import { CliError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { printable } from "../output/printable.js";
import { envFilesOf, filesOf, findRemembered } from "./remembered.js";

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
  const project = await withComposeErrors(() =>
    loadProject({
      cwd: process.cwd(),
      environment,
      files: options.file,
      name: options.projectName,
      profiles: options.profile,
      envFiles: options.envFile,
      projectDirectory: options.projectDirectory,
      // Opens standard input only if a file is `-`.
      stdin: readStdin(),
      ...(overrides.files || overrides.projectDirectory
        ? {}
        : rememberedOptions(options, environment)),
      ...overrides,
    }),
  );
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

/** Returns the options that a move from Docker has remembered, as far as the command gives none. */
function rememberedOptions(
  options: ComposeOptions,
  environment: Environment,
): Partial<LoadOptions> {
  if (options.projectDirectory || environment["COMPOSE_FILE"]) return {};
  const name = options.projectName || environment["COMPOSE_PROJECT_NAME"];
  const moved = findRemembered(environment, process.cwd(), { files: options.file ?? [], name });
  if (moved === undefined) return {};

  const needsFiles = !moved.hasDefaultFiles || moved.overrideFile !== undefined;
  const envFiles = options.envFile ?? environment["COMPOSE_ENV_FILES"]?.split(",");
  return {
    projectDirectory: moved.directory,
    environment: { ...environment, ...moved.identity },
    envFiles: envFilesOf(moved, envFiles),
    ...(needsFiles && { files: filesOf(moved) }),
    ...(!name && !moved.hasDefaultName && { name: moved.name }),
  };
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

/** Runs `action`, and converts a `ComposeError` to a {@link CliError} with the same hint. */
export async function withComposeErrors<T>(action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    const { ComposeError } = await import("@flotilla/compose");
    if (!ComposeError.is(error)) throw error;
    const { code, hint, details } = error;
    const exitCode = code === "invalid-argument" ? 2 : 1;
    throw new CliError(error.message, { code, hint, details, exitCode, cause: error });
  }
}
