import type { Command } from "commander";
import type { ContextOf } from "../../context.js";
import type { Environment } from "../../global-options.js";

/** Commands for container images. */
export function addImages(
  _program: Command,
  _context: ContextOf,
  _environment: Environment,
): void {}
