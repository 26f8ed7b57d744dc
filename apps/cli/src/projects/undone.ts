// Ends a command that has done what it could, but not all that was asked.

import type { Consequence, ReachedContainer } from "@flotilla/client";
import { DeployError, requireDone } from "@flotilla/deploy/internal/light";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { warningPrinter } from "../output/warnings.js";
import type { Container } from "./containers.js";

/** Fails the command unless `--accept` names all of this undone work. `more` are further lines of the error. */
export function failIfUndone(
  context: Context,
  undone: readonly Consequence[] = [],
  more: readonly string[] = [],
): void {
  if (undone.length === 0) return;
  const unique = new Map(undone.map((each) => [each.name, each]));
  try {
    requireDone({ consent: context.consent, warn: warningPrinter(context) }, [...unique.values()]);
  } catch (error) {
    if (!DeployError.is(error)) throw error;
    const { code, message, hint, details } = error;
    throw new CliError(message, { code, hint, details: [...details, ...more] });
  }
}

/**
 * Returns the machines that may run containers which a command changes without a deployment. Call it before
 * the change, which can delete their records.
 */
export function reachOf(containers: readonly Container[]): ReachedContainer[] {
  return containers.map(({ name, unit, state }) => ({
    name,
    unit: unit.name,
    machines: unit.mayRunOn ?? [],
    isReported: state !== undefined && !unit.global,
  }));
}
