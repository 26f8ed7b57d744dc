import { once } from "node:events";
import { constants } from "node:os";
import { ClientError, type PostRun, type RunProgress } from "@flotilla/client";
import type { Context } from "../../context.js";
import { CliError, Exit } from "../../errors.js";
import type { Environment } from "../../global-options.js";
import { printable } from "./printable.js";
import { TransferProgress } from "./progress.js";
import { assignments, credentialsFor, toCliError } from "./shared.js";

/** Options of `run`. */
export interface RunOptions {
  readonly rm?: boolean;
  readonly name?: string;
  readonly network?: string;
  readonly publish?: readonly string[];
  readonly env?: readonly string[];
  readonly entrypoint?: string;
  readonly user?: string;
  readonly workdir?: string;
  readonly quiet?: boolean;
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Docker's exit code for a failure of the tool, as opposed to one of the container's command. */
const RUN_FAILED = 125;

/** `flotilla run`. The container's output and exit code become this command's. */
export async function run(
  context: Context,
  environment: Environment,
  [image = "", ...command]: readonly string[],
  options: RunOptions,
): Promise<void> {
  const { rm: remove = false, name, network, publish, entrypoint, user, workdir } = options;
  const body: PostRun = {
    image,
    command,
    remove,
    environment: assignments(options.env, environment),
    credentials: await credentialsFor([image], environment, context),
    ...(name !== undefined && { name }),
    ...(network !== undefined && { network }),
    ...(publish !== undefined && { publish }),
    ...(entrypoint !== undefined && { entrypoint }),
    ...(user !== undefined && { user }),
    ...(workdir !== undefined && { workingDirectory: workdir }),
  };
  using progress = new TransferProgress(process.stderr, options);
  let unit: string | undefined;
  async function onProgress(event: RunProgress): Promise<void> {
    if (event.type === "created") unit = event.unit;
    else if (event.type === "attached") progress[Symbol.dispose]();
    else if (event.type !== "data") await progress.onProgress(event);
    else if (!process[event.stream].write(Buffer.from(event.data, "base64"))) {
      await once(process[event.stream], "drain", { signal });
    }
  }

  const interruption = new AbortController();
  const { signal } = interruption;
  // After the first signal the default handlers apply again, so a second one ends the command.
  const interrupt = (received: NodeJS.Signals): void => interruption.abort(received);
  for (const each of SIGNALS) process.once(each, interrupt);
  try {
    const { exitCode, reason } = await context.api.images.run(body, { signal, onProgress });
    if (reason !== undefined) context.warn(`flotilla: ${printable(reason)}`);
    if (exitCode !== 0) throw new Exit(exitCode);
  } catch (error) {
    if (!signal.aborted) throw withRunExitCode(toCliError(error));
    if (unit !== undefined) await stop(context, unit, remove);
    throw new Exit(128 + constants.signals[signal.reason as NodeJS.Signals]);
  } finally {
    for (const each of SIGNALS) process.off(each, interrupt);
  }
}

function withRunExitCode(error: unknown): unknown {
  if (!(error instanceof CliError)) return error;
  const { message, code, hint, details, cause } = error;
  return new CliError(message, { code, hint, details, cause, exitCode: RUN_FAILED });
}

/** The daemon does the same when the connection closes. This makes sure that it is done on return. */
async function stop({ api }: Context, unit: string, remove: boolean): Promise<void> {
  try {
    await (remove ? api.destroy(unit) : api.put(unit, { desired: "loaded" }));
  } catch (error) {
    if (!ClientError.is(error) || error.code !== "unknown-unit") throw error;
  }
}
