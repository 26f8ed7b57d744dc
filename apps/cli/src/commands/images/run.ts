import type { PostRun } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { credentialsFor } from "../../images/credentials.js";
import { withRunExitCode } from "../../one-off/exit-code.js";
import { runOneOff } from "../../one-off/one-off.js";
import { parseRunMount, planMounts } from "../../one-off/run-mounts.js";
import type { Environment } from "../../options/global-options.js";
import { assignments } from "../../options/repeatable-options.js";
import { toCliError } from "../../output/printable-errors.js";
import { ownMachine } from "../../projects/own-machine.js";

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
  readonly volume?: readonly string[];
  readonly interactive?: boolean;
  readonly tty?: boolean;
  readonly quiet?: boolean;
}

/** `flotilla run`. The container's output and exit code become this command's. */
export async function run(
  context: Context,
  environment: Environment,
  [image = "", ...command]: readonly string[],
  options: RunOptions,
): Promise<void> {
  const { rm: remove = false, name, network, publish, entrypoint, user, workdir } = options;
  const mounts = (options.volume ?? []).map((text) => parseRunMount(text, process.cwd()));
  try {
    const own = mounts.length === 0 ? undefined : await ownMachine(context);
    const plan = await planMounts(context, mounts, { own, required: undefined });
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
      ...(plan.volumes.length > 0 && { volumes: plan.volumes }),
      ...(plan.machine !== undefined && { machine: plan.machine }),
    };
    await runOneOff(context, body, { ...options, copies: plan.copies });
  } catch (error) {
    throw withRunExitCode(toCliError(error));
  }
}
