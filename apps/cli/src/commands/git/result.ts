// Waits for the check that a command has started, and reports its result.
import { setTimeout as sleep } from "node:timers/promises";
import { GIT_LIMITS, type GitFollow } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { commitText, obstacleLines } from "./text.js";

const POLL_MS = 250;
const WAIT_MS_MAX = GIT_LIMITS.pollMs + GIT_LIMITS.fetchMs + GIT_LIMITS.deployMs;

function isBusy({ state }: GitFollow): boolean {
  return state === "pending" || state === "deploying";
}

/** Resolves to a project's state once its check has ended. The check continues if the command is interrupted. */
export async function awaitResult({ api, note }: Context, started: GitFollow): Promise<GitFollow> {
  const { project } = started;
  const deadline = performance.now() + WAIT_MS_MAX;
  let announced: string | undefined;
  let current = started;
  while (isBusy(current)) {
    if (performance.now() > deadline) {
      throw new CliError(`gave up waiting for the check of ${project}`, {
        hint: `flotilla git status ${project} shows its state`,
        exitCode: 124,
      });
    }
    const { state, newest } = current;
    if (state === "deploying" && newest !== undefined && newest.id !== announced) {
      announced = newest.id;
      note(`Checking commit ${commitText({ id: newest.id })}`);
    }
    await sleep(POLL_MS);
    current = await api.git.get(project);
  }
  return current;
}

/** Prints a project's state after a command. Throws CliError if its newest commit could not be deployed. */
export async function reportResult({ output }: Context, result: GitFollow): Promise<void> {
  const { project, state, obstacle, deployed } = result;
  if (isBusy(result)) {
    const text = `Checking ${project}. For the result, run flotilla git status ${project}\n`;
    return await output.show(result, () => text);
  }
  if (obstacle === undefined) {
    const commit = deployed === undefined ? "" : ` with ${commitText(deployed)}`;
    return await output.show(result, () => `${project} is up to date${commit}\n`);
  }
  if (state === "paused") {
    const text = `${project} stays paused. To continue, run flotilla git resume ${project}\n`;
    return await output.show(result, () => text);
  }

  await output.show(result, () => "");
  const [cause, ...details] = obstacleLines(obstacle);
  const hint = obstacle.hint && printable(obstacle.hint);
  throw new CliError(`${project}: ${cause}`, { details, hint });
}
