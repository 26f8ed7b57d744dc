import { ClientError } from "@flotilla/client";
import { DeployError } from "@flotilla/deploy/internal/light";
import type { Context } from "../../command-context.js";
import { CliError, Exit, errorText } from "../../errors.js";
import { toCliError } from "../../output/printable-errors.js";
import type { Invocation } from "../../projects/invocation.js";

/** The action of a `flotilla docker` command. */
export type Verb<Options = object> = (
  invocation: Invocation,
  operands: readonly string[],
  options: Readonly<Options>,
) => Promise<void>;

/** Acts on each name. As in Docker, a failure does not stop the others, and gives the code 1. */
export async function forEach(
  { note }: Context,
  names: readonly string[],
  action: (name: string) => unknown,
): Promise<void> {
  let hasFailed = false;
  for (const name of names) {
    try {
      await action(name);
    } catch (error) {
      const isRefusal = ClientError.is(error) ? error.status : DeployError.is(error);
      if (!(error instanceof CliError || isRefusal)) throw error;
      note(errorText(toCliError(error)));
      hasFailed = true;
    }
  }
  if (hasFailed) throw new Exit(1);
}
