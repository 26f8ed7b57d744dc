import { CliError } from "../../errors.js";
import { exec } from "../../exec/exec.js";
import { assignments } from "../../options/repeatable-options.js";
import {
  type ChoiceOptions,
  chooseContainers,
  hasProcess,
  machineOf,
} from "../../projects/containers.js";
import type { Invocation } from "../../projects/invocation.js";

/** Options of `flotilla compose exec`. */
export interface ExecInServiceOptions extends ChoiceOptions {
  readonly tty?: boolean;
  readonly interactive?: boolean;
  readonly env?: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
}

/** `flotilla compose exec`. As in Docker, the command gets standard input, and a terminal if there is one. */
export async function execInService(
  invocation: Invocation,
  [service = "", ...argv]: readonly string[],
  options: ExecInServiceOptions,
): Promise<void> {
  const { index, tty = true, interactive = true, env, user, workdir } = options;
  const [container] = await chooseContainers(invocation, service, options);
  if (!hasProcess(container)) {
    const subject = index === undefined ? service : `replica ${index} of ${service}`;
    throw new CliError(`${subject} is not running`, {
      hint: "flotilla compose ps -a shows its state",
    });
  }
  await exec(invocation.context, container.unit.name, argv, {
    ...machineOf(container),
    interactive,
    tty: tty && process.stdin.isTTY === true && process.stdout.isTTY === true,
    process: {
      ...(env && { environment: assignments(env, invocation.environment) }),
      ...(user && { user }),
      ...(workdir && { workingDirectory: workdir }),
    },
  });
}
