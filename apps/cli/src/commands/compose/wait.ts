import { CliError, Exit } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { ClusterPoller } from "../../projects/cluster-poller.js";
import {
  type Container,
  containersOf,
  exitCodeOf,
  hasProcess,
  isStopped,
  readTargets,
} from "../../projects/containers.js";
import type { Invocation } from "../../projects/invocation.js";
import { down } from "./down.js";

/** `flotilla compose wait`. It exits with the last code other than 0. */
export async function wait(
  invocation: Invocation,
  names: readonly string[],
  { downProject = false }: { readonly downProject?: boolean },
): Promise<void> {
  const { api, output } = invocation.context;
  const { project, snapshot, services } = await readTargets(invocation, names);
  if (containersOf(services, snapshot).length === 0) {
    throw new CliError(`no containers for project "${project}"`, { code: "not-found" });
  }
  using poller = new ClusterPoller(api);
  const codes = new Map<string, number>();
  for (let now = snapshot; ; now = await poller.next()) {
    let isWaiting = false;
    for (const container of containersOf(services, now)) {
      const { unit, state, status } = container;
      const key = `${unit.name} ${unit.global ? state?.machine : ""}`;
      if (codes.has(key)) continue;
      const hasEnded = (isStopped(container) || status === "restarting") && !hasProcess(container);
      const code = hasEnded ? await exitCodeOf(api, container) : undefined;
      // A unit that is about to start also looks like one that has exited, but has no code.
      if (!hasEnded || (code === undefined && status === "exited")) isWaiting = true;
      else {
        // A machine forgets the code of a stopped container when it reboots, so it may have failed.
        codes.set(key, code ?? 1);
        await output.say(exitText(container, code));
      }
    }
    if (!isWaiting) break;
  }
  if (downProject) await down(invocation, [], {});
  const failure = [...codes.values()].findLast((code) => code !== 0);
  if (failure !== undefined) throw new Exit(failure);
}

/** Returns the line that reports a container's end. */
export function exitText({ name }: Container, code: number | undefined): string {
  const result =
    code === undefined
      ? "is not running, and has no known exit code"
      : `exited with status code ${code}`;
  return `container "${printable(name)}" ${result}\n`;
}
