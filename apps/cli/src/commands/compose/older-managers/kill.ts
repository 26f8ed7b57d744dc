import type { Context } from "../../../context.js";
import { printable } from "../../../output/printable.js";
import { containersOf, hasProcess, machineOf, oneOffsOf, type Targets } from "../containers.js";
import { ignoreExited, stopContainers } from "../stop-containers.js";
import type { FindUnconfirmed } from "../unreachable.js";

/** Sends a signal to the containers of services, and stops those that get SIGKILL. */
export async function kill(
  context: Context,
  targets: Targets,
  names: readonly string[],
  signal: string,
  findUnconfirmed?: FindUnconfirmed,
): Promise<void> {
  const containers = [
    ...containersOf(targets.services, targets.snapshot),
    ...oneOffsOf(targets, names),
  ];
  const running = containers.filter(hasProcess);
  if (running.length === 0) context.warn("no container to kill");
  for (const container of running) {
    const sent = context.api.containers.kill(container.unit.name, signal, machineOf(container));
    await sent.catch(ignoreExited);
    if (signal !== "SIGKILL")
      await context.output.say(`  ${printable(container.name)}: sent ${signal}\n`);
  }
  if (signal === "SIGKILL") await stopContainers(context, containers, undefined, findUnconfirmed);
}
