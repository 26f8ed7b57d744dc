import { parseSignal } from "@flotilla/units";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { containersOf, oneOffsOf, type Targets } from "./containers.js";
import { olderManagers } from "./deployment/submit.js";
import type { Invocation } from "./invocation.js";
import { ifAbsent } from "./ownership.js";
import { readScope, warnOfOmitted } from "./scope.js";
import { untilStopped } from "./stop-containers.js";
import {
  type FindUnconfirmed,
  requireReached,
  requireStopped,
  stopLine,
  trackContainers,
  withoutReport,
} from "./unreachable.js";

/** `flotilla compose kill`. As in Docker, a container that gets SIGKILL is not restarted. */
export async function kill(
  invocation: Invocation,
  given: readonly string[],
  options: { readonly signal: string },
): Promise<void> {
  const { context } = invocation;
  const signal = parseSignal(options.signal.toUpperCase());
  if (signal === undefined) {
    throw new CliError(`--signal: "${options.signal}" is not a signal`, { exitCode: 2 });
  }
  const targets = await readScope(invocation, given);
  const { names } = targets;
  warnOfOmitted(invocation, targets);
  if (targets.isEmpty) return context.warn("no container to kill");
  const replicas = containersOf(targets.services, targets.snapshot);
  const containers = [...replicas, ...oneOffsOf(targets, names)];
  const stops = signal === "SIGKILL";
  const tracked = stops ? containers : withoutReport(containers);
  const findUnconfirmed = await trackContainers(context.api, tracked);
  await send(context, targets, names, signal, findUnconfirmed);
  if (stops) requireStopped(await findUnconfirmed());
  else requireReached(`send ${signal} to`, await findUnconfirmed());
}

async function send(
  context: Context,
  targets: Targets,
  names: readonly string[],
  signal: string,
  findUnconfirmed: FindUnconfirmed,
): Promise<void> {
  const request = { signal, ...(names.length > 0 && { services: names }) };
  const killed = await context.api.deployments.kill(targets.project, request).catch(ifAbsent);
  if (killed === undefined) {
    return (await olderManagers()).kill(context, targets, names, signal, findUnconfirmed);
  }
  if (!killed.some(({ isSignalled }) => isSignalled)) context.warn("no container to kill");
  const stopped = new Set(killed.flatMap(({ unit, isStopped }) => (isStopped ? unit : [])));
  if (stopped.size > 0) await untilStopped(context.api, stopped);
  const lines = new Set<string>();
  for (const one of killed) {
    lines.add(one.isStopped ? await stopLine(one, findUnconfirmed) : `${one.name}: sent ${signal}`);
  }
  for (const line of lines) await context.output.say(`  ${printable(line)}\n`);
}
