import { setTimeout as delay } from "node:timers/promises";
import { concurrently, messageOf } from "@flotilla/internal";
import type { VolumeMove } from "../data/index.js";
import type { MovedImage } from "../images/index.js";
import type { Direction, Sides } from "../sides.js";
import { whileReporting } from "../while-reporting.js";
import type { RecordedAnswer } from "./answers.js";
import type { Baseline, RecordedContainer } from "./baseline.js";
import { expectedDirectory, hasMounted } from "./mounts.js";
import { type Observation, observeFlotilla, observeReplica } from "./observe.js";
import { answerText, ask, describeProbe, isSameAnswer } from "./probe.js";
import { Uptime } from "./uptime.js";
import { differingVariables } from "./variables.js";

/** The results of the earlier steps of a move. */
interface VerifyOptions {
  readonly images: readonly MovedImage[];
  readonly volumes: readonly VolumeMove[];
  /** The time that services have to become as they were. */
  readonly timeoutMs?: number | undefined;
  /** Called before each round of checks. It throws to end the verification at once. */
  readonly beforeRound?: () => Promise<void>;
}

/** Returns a difference from the baseline, if there is one now. */
type Check = () => Promise<string | undefined>;

const TIMEOUT_MS = 180_000;
const RETRY_MS = 1_000;

/** Waits until the services behave as recorded. Returns the differences that remain at the timeout. */
export function verifyMove(
  sides: Sides,
  baseline: Baseline,
  options: VerifyOptions,
): Promise<string[]> {
  const { direction, containers, answers } = baseline;
  const deadline = performance.now() + (options.timeoutMs ?? TIMEOUT_MS);
  const containerChecks = containers.map((one) => containerCheck(sides, direction, one, options));
  const answerChecks = answers.map(
    (recorded): Check =>
      () =>
        checkAnswer(recorded),
  );

  const failing = new Map<Check, string>();
  async function untilPassed(checks: readonly Check[]): Promise<void> {
    for (let pending = checks; ; pending = [...failing.keys()]) {
      await options.beforeRound?.();
      await concurrently(pending, async (check) => {
        const problem = await check();
        if (problem === undefined) failing.delete(check);
        else failing.set(check, problem);
      });
      if (failing.size === 0 || performance.now() >= deadline) return;
      await delay(RETRY_MS);
    }
  }

  const describe = (): string => ["Verifying", ...failing.values()].slice(0, 2).join(": ");
  return whileReporting(sides, describe, async () => {
    await untilPassed([...containerChecks, ...answerChecks]);
    // A container may have exited while others were still starting.
    await untilPassed(containerChecks);
    return [...failing.values()].sort();
  });
}

function containerCheck(
  sides: Sides,
  direction: Direction,
  recorded: RecordedContainer,
  options: VerifyOptions,
): Check {
  const { project, service, unit, replica, name, mustRun } = recorded;
  const uptime = new Uptime(mustRun);
  async function findProblem(): Promise<string | undefined> {
    const after = await (direction === "to-docker"
      ? observeReplica(sides, project, service, replica)
      : observeFlotilla(sides, unit));
    if (after === undefined) return "it does not exist";
    return (
      uptime.check(after, performance.now()) ??
      compareContainer(sides, direction, recorded, after, options)
    );
  }

  return async () => {
    const problem = await findProblem().catch(messageOf);
    return problem && `${name}: ${problem}`;
  };
}

async function compareContainer(
  sides: Sides,
  direction: Direction,
  { project, service, before, mounts }: RecordedContainer,
  after: Observation,
  { images, volumes }: VerifyOptions,
): Promise<string | undefined> {
  const isInDocker = direction === "to-docker";
  const image = images.find((one) => one.project === project && one.services.includes(service));
  const wanted = isInDocker ? image?.dockerId : image?.digest;
  if (after.image !== wanted) return `it has the image ${after.image} instead of ${wanted}`;

  const [inDocker, inFlotilla] = isInDocker ? [after, before] : [before, after];
  const variables = differingVariables(inDocker.variables, inFlotilla.variables);
  if (variables.length > 0) return `these variables differ: ${variables.join(", ")}`;

  // A job may finish, but a service with a health check must not.
  const health = after.isRunning ? (after.health ?? "healthy") : "stopped";
  if (before.health === "healthy" && health !== "healthy")
    return `it was healthy, and is ${health}`;

  for (const mount of after.isRunning ? mounts : []) {
    const directory = await expectedDirectory(sides, direction, mount, volumes);
    if (directory === undefined) continue;
    if (after.pid === 0) return `it runs on another machine than ${directory}`;
    if (!(await hasMounted(after.pid, directory)))
      return `${mount.destination} is not ${directory}`;
  }
  return undefined;
}

async function checkAnswer({ probe, answer: before }: RecordedAnswer): Promise<string | undefined> {
  const after = await ask(probe);
  if (isSameAnswer(before, after)) return undefined;
  return `${describeProbe(probe)}: ${answerText(before)} before the move, and ${answerText(after)} now`;
}
