import type { LoadedProject } from "@flotilla/deploy";
import { CliError, Exit } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { ClusterPoller } from "../../../projects/cluster-poller.js";
import {
  type Container,
  containersOf,
  exitCodeOf,
  hasProcess,
  isStopped,
  readTargets,
} from "../../../projects/containers.js";
import { timerOf } from "../../../projects/deployed.js";
import type { Invocation } from "../../../projects/invocation.js";
import { failIfUndone } from "../../../projects/undone.js";
import type { UpOptions } from "../../../projects/up/options.js";
import { logs } from "../logs.js";
import { requestStop } from "../stop.js";

/** The services of an `up` in the foreground. */
export interface Watch {
  readonly started: readonly string[];
  /** Those whose exit ends the command. */
  readonly watched: readonly string[];
  /** The time before their start, from `performance.now()`. */
  readonly beganMs: number;
}

/** Chooses the services to watch. Throws if `--exit-code-from` names one that would not run. */
export function watchOf(
  { project, selected }: LoadedProject,
  names: readonly string[],
  options: UpOptions,
): Watch {
  const { exitCodeFrom: source } = options;
  const started = options.deps || names.length === 0 ? [...selected] : names;
  if (source !== undefined) checkSource(source, started, project);

  // A job that other services wait for is meant to exit.
  const awaited = Object.values(project.services).flatMap(({ depends_on = {} }) =>
    Object.keys(depends_on).filter(
      (name) => depends_on[name]?.condition === "service_completed_successfully",
    ),
  );
  const watched = started.filter((name) => name === source || !awaited.includes(name));
  return { started, watched, beganMs: performance.now() };
}

/**
 * Waits until a container exits, stops the others and prints their output. Exits with the code of that
 * container, or of the one that `--exit-code-from` names.
 */
export async function untilExit(
  invocation: Invocation,
  { started, watched, beganMs }: Watch,
  options: UpOptions,
): Promise<void> {
  const { api, output } = invocation.context;
  const { exitCodeFrom: source, timeout } = options;
  const first = await firstExit(invocation, watched, options);
  await output.say(
    `${printable(first.container.name)} exited with code ${first.code}; stopping the others\n`,
  );
  const stopOptions = timeout === undefined ? {} : { timeout };
  const undone = await requestStop(invocation, started, stopOptions);
  const since = `${Math.ceil((performance.now() - beganMs) / 1_000)}s`;
  if (!output.isData) await logs(invocation, started, { tail: "all", since, logPrefix: true });
  let { code } = first;
  if (source !== undefined && source !== first.container.service) {
    const { services, snapshot } = await readTargets(invocation, [source]);
    const [container] = containersOf(services, snapshot);
    // A container that never ran has not passed its tests.
    code = (container && (await exitCodeOf(api, container))) ?? 1;
  }
  if (code === 0) return failIfUndone(invocation.context, undone);

  // The container's failure decides the exit code.
  for (const { message } of undone) invocation.context.note(printable(`flotilla: ${message}`));
  throw new Exit(code);
}

/** Throws unless this `up` runs the service. Its exit code would otherwise be that of an earlier run. */
function checkSource(
  source: string,
  started: readonly string[],
  project: LoadedProject["project"],
): void {
  if (!started.includes(source)) {
    throw new CliError(`--exit-code-from: ${source} is not among the services that are started`, {
      hint: `they are ${started.join(", ")}`,
      exitCode: 2,
    });
  }

  const extension = project.services[source]?.["x-flotilla"] as { schedule?: unknown } | undefined;
  const schedules = [extension?.schedule ?? []].flat();
  if (schedules.length > 0) {
    throw new CliError(`--exit-code-from: ${source} has a schedule, so up does not run it`, {
      hint: `flotilla compose -p ${project.name} run --rm ${source} runs it now, and exits with its code`,
      exitCode: 2,
    });
  }
}

async function firstExit(
  invocation: Invocation,
  names: readonly string[],
  { exitCodeFrom, abortOnContainerExit, abortOnContainerFailure }: UpOptions,
): Promise<{ readonly container: Container; readonly code: number }> {
  const { api } = invocation.context;
  const { services, snapshot } = await readTargets(invocation, names);
  const unscheduled = services.filter((service) => timerOf(service) === undefined);
  // `--exit-code-from` implies `--abort-on-container-exit`, unless the other option is given.
  const abortsOnSuccess = abortOnContainerExit || (!!exitCodeFrom && !abortOnContainerFailure);
  using poller = new ClusterPoller(api);
  for (let now = snapshot; ; now = await poller.next()) {
    const containers = containersOf(unscheduled, now);
    if (containers.length === 0) throw new CliError("no container is left to wait for");
    const exits = [];
    for (const container of containers) {
      const { status } = container;
      if (hasProcess(container) || !(isStopped(container) || status === "restarting")) continue;
      // A unit that is about to start also looks like one that has exited, but has no code.
      const code = (await exitCodeOf(api, container)) ?? (status === "exited" ? undefined : 1);
      if (code !== undefined) exits.push({ container, code });
    }
    const found = exits.find(({ code }) => code !== 0);
    const isOver = abortsOnSuccess || exits.length === containers.length;
    const exit = found ?? (isOver ? exits[0] : undefined);
    if (exit !== undefined) return exit;
  }
}
