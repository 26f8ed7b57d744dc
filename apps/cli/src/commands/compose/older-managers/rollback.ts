import type { PostProjectRollback, ProjectRollback } from "@flotilla/client";
import type { Context } from "../../../context.js";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { refuseOlderDaemon } from "../../project/older-daemon.js";
import { containerName, isTimer } from "../deployed.js";
import { statesOf } from "../status.js";
import { ClusterPoller, type Snapshot, withRetries } from "../up/cluster-poller.js";
import { explainInterruption } from "./interruption.js";
import { Readiness } from "./readiness.js";

/** The time for created and removed containers, after the last rollout. Rollouts have their own. */
const SETTLE_MS = 300_000;

/** Starts a rollback through the earlier route, and follows its units. */
export async function rollback(
  context: Context,
  project: string,
  body: PostProjectRollback,
  detach: boolean,
): Promise<void> {
  const { api, output } = context;
  const result = await api.projects.rollback(project, body).catch(refuseOlderDaemon);
  const { restores, revision } = result;
  if (revision === undefined) {
    return output.show(result, () => `Project ${project} already runs revision ${restores}.\n`);
  }
  await output.say(
    `Restoring revision ${restores} of project ${project} as revision ${revision}\n`,
  );
  if (detach) return output.show(result, () => "");
  using _interruption = explainInterruption(context, "flotilla compose ps shows the result");
  const failures = await follow(context, project, result);
  if (failures.length > 0) {
    throw new CliError(`revision ${restores} is not fully restored`, {
      code: "rollout-failed",
      details: failures,
      hint: "flotilla compose ps and flotilla compose logs show more",
    });
  }
  await output.show(result, () => `Project ${project} runs revision ${restores} again.\n`);
}

/** Waits for the rollouts and the containers, and returns a line for each that failed. */
async function follow(
  { api, output }: Context,
  project: string,
  { rollouts, created, destroyed }: ProjectRollback,
): Promise<string[]> {
  using poller = new ClusterPoller(api);
  const shown = (unit: string): string =>
    printable(containerName(unit.slice(project.length + 1).replace(/(@\d*)?\.\w+$/, ""), unit));
  const isContainer = (unit: string): boolean => !unit.includes("@.") && !isTimer(unit);
  const waiting = new Map<string, (snapshot: Snapshot) => Promise<Outcome> | Outcome>();
  for (const name of destroyed.filter(isContainer)) {
    waiting.set(name, ({ states }) =>
      states.some((state) => state.name === name) ? undefined : { text: "removed" },
    );
  }
  for (const name of created.filter(isContainer)) waiting.set(name, startOf(name));
  for (const name of rollouts) {
    waiting.set(name, async () => {
      const { phase, reason } = await withRetries(() => api.rollout(name));
      if (phase === "running" || phase === "reverting") return undefined;
      // An update that was in progress is undone instead of followed by another.
      const isUndone = phase === "reverted" && reason.startsWith("rollback requested");
      return phase === "done" || isUndone ? { text: "restored" } : { text: reason, isFailed: true };
    });
  }
  const failures: string[] = [];
  let deadline = performance.now() + SETTLE_MS;
  while (waiting.size > 0) {
    const snapshot = await poller.next();
    for (const [name, check] of waiting) {
      const outcome = await check(snapshot);
      if (outcome === undefined) continue;
      waiting.delete(name);
      const line = `${shown(name)}: ${printable(outcome.text)}`;
      if (outcome.isFailed) failures.push(line);
      else await output.say(`  ${line}\n`);
    }
    if (rollouts.some((name) => waiting.has(name))) deadline = performance.now() + SETTLE_MS;
    else if (performance.now() > deadline) break;
  }
  return [...failures, ...[...waiting.keys()].map((name) => `${shown(name)}: timed out`)];
}

/** Undefined while the work is in progress. */
type Outcome = { readonly text: string; readonly isFailed?: boolean } | undefined;

function startOf(name: string): (snapshot: Snapshot) => Outcome {
  const judges = new Map<string | undefined, Readiness>();
  return ({ units, states }) => {
    const unit = units.find((one) => one.name === name);
    if (unit === undefined) return { text: "removed" };
    if (unit.desired !== "launched") return { text: "created" };
    const verdicts = statesOf(unit, states).map((state) => {
      const key = unit.global ? state?.machine : name;
      const judge = judges.get(key) ?? new Readiness({ isKnown: false });
      judges.set(key, judge);
      return judge.judge(unit, state, performance.now());
    });
    const failed = verdicts.find((verdict) => verdict.type === "failed");
    if (failed !== undefined) return { text: failed.reason, isFailed: true };
    return verdicts.every(({ type }) => type === "ready") ? { text: "started" } : undefined;
  };
}
