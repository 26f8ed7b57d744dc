// The steps of `npm test` and `npm run check`. A failed step does not stop the later ones.
import { cpuSeconds } from "./cpu-time.mjs";
import { run } from "./run.mjs";

/** The names of the steps that have failed. */
export const failedSteps = [];

/** Runs a command or a function, and prints the time that it took. Resolves to whether it succeeded. */
export async function step(what, command) {
  const [startedAt, cpuBefore] = [performance.now(), cpuSeconds()];
  const isOk = await (Array.isArray(command)
    ? run(what, command, { optional: true })
    : call(what, command));
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  const cpu = Math.round(cpuSeconds() - cpuBefore);
  console.log(`… ${what}: ${isOk ? "done" : "FAILED"} after ${seconds} s, ${cpu} s of CPU time`);
  if (!isOk) failedSteps.push(what);
  return isOk;
}

/** The command that runs turbo's tasks in all workspaces. */
export const turbo = (...args) => ["turbo", "run", ...args];

async function call(what, action) {
  console.log(`… ${what}`);
  try {
    await action();
    return true;
  } catch (error) {
    console.error(error);
    return false;
  }
}
