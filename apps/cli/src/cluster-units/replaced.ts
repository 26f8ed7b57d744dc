import type { UnitStateInfo } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { readinessOf, runStatus } from "@flotilla/client/internal/status";
import type { Context } from "../command-context.js";
import { poll, type WaitOptions } from "./wait.js";

/**
 * Waits until these restarted or moved units are healthy again, or have failed. The cluster limits the
 * wait.
 */
export async function untilReplaced(
  context: Context,
  names: readonly string[],
  options: WaitOptions,
): Promise<void> {
  for (const name of names) {
    await poll(context, `${name} to be healthy`, options, async () => {
      const { replacing, unplaced } = (await context.api.findUnit(name)) ?? {};
      if (!replacing || unplaced !== undefined) return { value: undefined };
      return { waiting: "it is starting", isBounded: true };
    });
  }
}

/** Like {@link untilReplaced}, and warns of each unit that fails on its new machine. */
export async function untilArrived(
  context: Context,
  names: readonly string[],
  options: WaitOptions = {},
): Promise<void> {
  await untilReplaced(context, names, options);
  for (const name of names) {
    const { states = [] } = (await context.api.findUnit(name)) ?? {};
    if (states.some(isFailing)) {
      context.warn(
        harmless(`warning: ${name} has moved, but is not healthy; see flotilla status ${name}`),
      );
    }
  }
}

/** A first crash is worth a warning, although its machine has not judged it a loop yet. */
function isFailing(state: UnitStateInfo): boolean {
  return readinessOf(state) === "failed" || runStatus(state) === "restarting";
}
