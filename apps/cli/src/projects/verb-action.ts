import type { Command } from "commander";
import type { ContextOf } from "../command-context.js";
import type { Environment } from "../options/global-options.js";
import { escapingErrors } from "../output/printable-errors.js";
import type { Invocation } from "./invocation.js";
import { withComposeErrors } from "./load-project.js";

type Verb = (invocation: Invocation, args: string[], options: never) => Promise<void>;

/** Makes a command's action from a function that loads its verb. */
export type VerbAction = (load: () => Promise<Verb>) => (...given: unknown[]) => Promise<void>;

/** Returns the {@link VerbAction} of one program. */
export function verbAction(contextOf: ContextOf, environment: Environment): VerbAction {
  return (load) =>
    async (...given) => {
      const command = given.at(-1) as Command;
      const invocation = { context: contextOf(command), command, environment };
      const verb = await load();
      const args = command.processedArgs.flat();
      return escapingErrors(
        withComposeErrors(() => verb(invocation, args, command.opts() as never)),
      );
    };
}
