import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import type { Environment } from "../../options/global-options.js";
import { addAvailability } from "./availability.js";
import { addJoinTokens } from "./join-tokens.js";
import { addSshSetup } from "./over-ssh/index.js";
import { addRoles } from "./roles.js";
import { addCaRotation } from "./rotate-ca.js";

/** `flotilla machine`: the machines of a cluster that `flotillad init` created. */
export function addMembership(
  program: Command,
  context: ContextOf,
  environment: Environment,
): void {
  const machine = program.command("machine").description("set up, list, drain and remove machines");
  addSshSetup(machine, context, environment);
  addJoinTokens(machine, context);
  addRoles(machine, context, environment);
  addCaRotation(machine, context);
  addAvailability(machine, context);
}
