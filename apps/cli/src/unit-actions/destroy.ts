import { ClientError, type DownMachine } from "@flotilla/client";
import { attemptAll } from "../cluster-units/attempt-all.js";
import { attempt, type UnitContext } from "../cluster-units/outcome.js";
import { withoutPodContainers } from "../cluster-units/pod-arguments.js";
import { poll, shareBefore, type WaitOptions } from "../cluster-units/wait.js";
import { confirmStop, type StoppedUnit } from "./confirm-stop.js";
import { failUnknown } from "./desire.js";
import { projectRemover } from "./project-removals.js";

/**
 * `flotilla destroy`: removes units and waits until no machine has them.
 * All are removed before any is awaited, or a later one could be scheduled into the room freed by
 * the first.
 */
export async function destroy(
  context: UnitContext,
  args: readonly string[],
  options: WaitOptions & { readonly block: boolean },
): Promise<void> {
  if (args.length === 0) return;
  const whole = await withoutPodContainers(context.api, args);
  const known = new Map((await context.api.units()).map((unit) => [unit.name, unit]));
  const removeWithProject = projectRemover(context, whole, known);
  const removed = await attemptAll(context, whole, async (own, { name: { name } }) =>
    (await removeWithProject(name)) ? name : remove(own, name),
  );
  await reportRemovals(
    context,
    removed.map((name) => known.get(name) ?? { name }),
    options,
  );
}

/** Waits until destroyed units are on no machine, and reports each. One listing serves all that are gone. */
export async function reportRemovals(
  context: UnitContext,
  removed: readonly StoppedUnit[],
  { block, ...wait }: WaitOptions & { readonly block: boolean },
): Promise<void> {
  let loaded: ReadonlySet<string> | undefined;
  let down: readonly DownMachine[] = [];
  for (const [index, unit] of removed.entries()) {
    const { name } = unit;
    await attempt(context, name, async () => {
      if (block && loaded?.has(name) !== false) {
        loaded = await untilGone(context, name, { ...wait, share: shareBefore(index, removed) });
        down = await context.api.downMachines();
      }
      confirmStop(context, unit, down);
      await context.outcomes.add({ unit: name, result: "destroyed" }, `Destroyed ${name}\n`);
    });
  }
}

/** Destroys a unit. Returns its name, or undefined if it did not exist. */
async function remove(context: UnitContext, name: string): Promise<string | undefined> {
  try {
    await context.consent.send((acceptance) => context.api.destroy(name, acceptance));
    return name;
  } catch (error) {
    if (!ClientError.is(error) || error.code !== "unknown-unit") throw error;
    await failUnknown(context, name);
    return undefined;
  }
}

/** Resolves to the units that are still loaded. */
function untilGone(context: UnitContext, name: string, wait: WaitOptions): Promise<Set<string>> {
  return poll(context, `${name} to be removed`, wait, async () => {
    const states = await context.api.states();
    const left = states.filter((state) => state.name === name);
    const [first] = left;
    return first === undefined
      ? { value: new Set(states.map((state) => state.name)) }
      : { waiting: `still loaded on ${left.length} machines (${first.active})` };
  });
}
