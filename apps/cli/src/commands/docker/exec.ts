import { readFile } from "node:fs/promises";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { type DockerContainer, getContainer, listContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { exec as execInUnit } from "../../exec/exec.js";
import type { Environment } from "../../options/global-options.js";
import { assignments } from "../../options/repeatable-options.js";
import { hasProcess, machineOf } from "../../projects/containers.js";
import { type CpOptions, cp as copy } from "../../projects/cp.js";
import { userText } from "../../user-text.js";
import DETACH_SCRIPT from "./detach.sh?raw";
import type { Verb } from "./verb.js";

/** The options that `exec` and `run` share. */
export interface ProcessOptions {
  readonly detach?: boolean;
  readonly interactive?: boolean;
  readonly tty?: boolean;
  readonly env?: readonly string[];
  readonly envFile?: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
}

/** The words before a command that is to run in the background. */
export const DETACHED: readonly string[] = ["sh", "-c", DETACH_SCRIPT, "sh"];

/** `flotilla docker exec`. */
export const exec: Verb<ProcessOptions> = async (invocation, [name = "", ...argv], options) => {
  const { context, environment } = invocation;
  const { detach, interactive = false, tty = false, user, workdir } = options;
  const container = await placedContainer(context, name);
  if (!hasProcess(container)) throw new CliError(`container ${container.name} is not running`);
  const variables = await variablesOf(options, environment);
  await execInUnit(context, container.unit.name, detach ? [...DETACHED, ...argv] : argv, {
    ...(container.unit.global && machineOf(container)),
    ...(!detach && { interactive, tty }),
    process: {
      ...(Object.keys(variables).length > 0 && { environment: variables }),
      ...(user && { user }),
      ...(workdir && { workingDirectory: workdir }),
    },
  });
};

async function placedContainer({ api }: Context, name: string): Promise<DockerContainer> {
  const container = getContainer(await listContainers(api), name);
  const { unplaced } = container.unit;
  if (unplaced === undefined) return container;
  const hint = "flotilla doctor shows the way out";
  throw new CliError(`container ${container.name} is not running: ${unplaced}`, { hint });
}

/** Returns the variables of `--env-file` and `--env`. As in Docker, a file's values are literal. */
export async function variablesOf(
  { env = [], envFile = [] }: ProcessOptions,
  environment: Environment,
): Promise<Record<string, string>> {
  const lines: string[] = [];
  for (const file of envFile) {
    const bytes = await readFile(file).catch((error: unknown) => {
      throw new CliError(`--env-file: ${messageOf(error)}`, { cause: error });
    });
    const text = userText(bytes, file);
    lines.push(...text.split(/\r?\n/).map((line) => line.trimStart()));
  }
  return assignments([...lines.filter((line) => /^[^#]/.test(line)), ...env], environment);
}

/** `flotilla docker cp`. Like Docker's, it reports success only on a terminal. */
export const cp: Verb<CpOptions & { quiet?: boolean }> = (invocation, paths, options) => {
  const { context } = invocation;
  const note = options.quiet || !process.stderr.isTTY ? (): void => undefined : context.note;
  return copy({ ...invocation, context: { ...context, note } }, paths, options, async (_, name) => [
    await placedContainer(context, name),
  ]);
};
