import { ClientError } from "@flotilla/client";
import { parseSignal } from "@flotilla/units";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import {
  type Container,
  containersOf,
  hasProcess,
  machineOf,
  oneOffsOf,
  readTargets,
} from "./containers.js";
import type { Invocation } from "./invocation.js";
import { ClusterPoller } from "./up/cluster-poller.js";

/** How long a stop may take beyond `--timeout`. */
export const STOP_MS = 600_000;

/** `flotilla compose kill`. As in Docker, a container that gets SIGKILL is not restarted. */
export async function kill(
  invocation: Invocation,
  names: readonly string[],
  options: { readonly signal: string },
): Promise<void> {
  const { context } = invocation;
  const signal = parseSignal(options.signal.toUpperCase());
  if (signal === undefined) {
    throw new CliError(`--signal: "${options.signal}" is not a signal`, { exitCode: 2 });
  }
  const targets = await readTargets(invocation, names);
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
  if (signal === "SIGKILL") await stopContainers(context, containers, undefined);
}

/** Makes the next stop of running containers wait this long before it kills them. */
export async function setStopTimeouts(
  { api }: Context,
  containers: readonly Container[],
  timeoutMs: number | undefined,
): Promise<void> {
  if (timeoutMs === undefined) return;
  for (const container of containers.filter(hasProcess)) {
    await api.containers.setStopTimeout(container.unit.name, timeoutMs, machineOf(container));
  }
}

/** A completed job keeps its result, which its dependants need in order to start. */
export async function stopContainers(
  context: Context,
  given: readonly Container[],
  timeoutMs: number | undefined,
): Promise<void> {
  const { api, output } = context;
  const containers = given.filter(({ status }) => status !== "stopped" && status !== "completed");
  if (containers.length === 0) return;
  await setStopTimeouts(context, containers, timeoutMs);
  const names = new Set(containers.map(({ unit }) => unit.name));
  for (const name of names) await api.put(name, { desired: "loaded" }).catch(ignoreExited);
  using poller = new ClusterPoller(api);
  const deadline = performance.now() + STOP_MS + (timeoutMs ?? 0);
  for (;;) {
    const waiting = (await poller.next()).states.find(
      ({ name, active, launched }) =>
        names.has(name) && (launched || (active !== "inactive" && active !== "failed")),
    );
    if (waiting === undefined) break;
    if (performance.now() < deadline) continue;
    throw new CliError(`timed out waiting for ${waiting.name} to stop`, {
      code: "timeout",
      hint: "flotilla compose kill ends it at once",
    });
  }
  for (const name of new Set(containers.map((one) => one.name))) {
    await output.say(`  ${printable(name)}: stopped\n`);
  }
}

/** A one-off with `--rm` is destroyed when it exits. */
function ignoreExited(error: unknown): void {
  if (!ClientError.is(error) || !/^(unknown-unit|not-launched)$/.test(error.code)) throw error;
}
