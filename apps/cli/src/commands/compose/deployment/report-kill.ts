import type { KilledContainer } from "@flotilla/client";
import type { Context } from "../../../command-context.js";
import { printable } from "../../../output/printable.js";
import { lifecycleOf } from "../../../projects/cluster-lifecycle.js";
import { shownName } from "../../../projects/deployed.js";
import { type FindUnconfirmed, stopLine } from "../../../projects/unreachable.js";

/** Waits until the containers that a signal stops are down, and prints a line for each. */
export async function reportKill(
  context: Context,
  killed: readonly KilledContainer[],
  signal: string,
  findUnconfirmed: FindUnconfirmed,
): Promise<void> {
  if (!killed.some(({ isSignalled }) => isSignalled)) context.warn("no container to kill");

  const stopped = new Set(killed.flatMap(({ unit, isStopped }) => (isStopped ? unit : [])));
  if (stopped.size > 0) await lifecycleOf(context).untilStopped(stopped);

  // The containers of a global service have one name, and share a line.
  const lines = new Set<string>();
  for (const container of killed) {
    if (container.isStopped) lines.add(await stopLine(container, findUnconfirmed));
    else lines.add(`${shownName(container)}: sent ${signal}`);
  }
  for (const line of lines) await context.output.say(`  ${printable(line)}\n`);
}
