import type { Command } from "commander";
import type { ContextOf } from "../../context.js";
import type { Environment } from "../../global-options.js";

/** Commands for join tokens, certificates and machine roles. */
export function addMembership(
  _program: Command,
  _context: ContextOf,
  _environment: Environment,
): void {}
