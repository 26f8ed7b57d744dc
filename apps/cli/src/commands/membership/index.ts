import type { Command } from "commander";
import type { ContextOf } from "../../context.js";
import { addJoinTokens } from "./join-tokens.js";
import { addRoles } from "./roles.js";

/** `flotilla machine`: the machines of a cluster that `flotillad init` created. */
export function addMembership(program: Command, context: ContextOf): void {
  const machine = program
    .command("machine")
    .description("add, list, promote, demote and remove machines");
  addJoinTokens(machine, context);
  addRoles(machine, context);
}
