import { ProcessExit } from "./kernel/host.js";
import type { Product } from "./product.js";
import { watchCheckpoints } from "./promises/checkpoints.js";
import { watchConsequences } from "./promises/consequences.js";
import { watchDeclarations } from "./promises/declarations.js";
import { watchDeployments } from "./promises/deployments.js";
import { watchFolders } from "./promises/folders.js";
import { watchHints } from "./promises/hints.js";
import { watchJobs } from "./promises/jobs.js";
import { watchReboots } from "./promises/reboots.js";
import { watchRequests } from "./promises/requests.js";
import { watchRows } from "./promises/rows.js";
import { watchServing } from "./promises/serving.js";
import { watchTimers } from "./promises/timers.js";
import { watchUpgrades } from "./promises/upgrades.js";
import { watchVersions } from "./promises/versions.js";
import type { Scenario } from "./scenario.js";
import { World } from "./world.js";

/** The messages of JavaScript's own errors, which are never meant for a user. */
const CRASH = /Cannot (read|set) propert.*|\S+ is not (a function|a constructor|iterable|defined)/;

function watchCrashes(world: World): void {
  world.checks.push((commands) => {
    for (const { verb, line, output } of commands) {
      const [message] = CRASH.exec(output) ?? [];
      if (message !== undefined) world.report(`0/${verb} crashed`, `${line}: ${message}`);
    }
  });
}

const WATCHERS = [
  watchCrashes,
  watchRows,
  watchRequests,
  watchDeployments,
  watchServing,
  watchCheckpoints,
  watchUpgrades,
  watchReboots,
  watchJobs,
  watchVersions,
  watchHints,
  watchConsequences,
  watchDeclarations,
];
/** A scenario with a folder has no Compose project. */
const FOLDER_WATCHERS = [watchCrashes, watchFolders];
/** No scenario needs this many. A product that spins would otherwise hang the run. */
const EVENTS_MAX = 3_000_000;

export interface RunOptions {
  /** Ends the run at the first failure of this kind. */
  readonly until?: string | undefined;
  readonly log?: ((line: string) => void) | undefined;
}

/** Runs a scenario in a new world. Failures of the kind `0/…` are crashes, or gaps in the simulation. */
export async function run(
  product: Product,
  scenario: Scenario,
  { until, log }: RunOptions = {},
): Promise<World> {
  const world = new World(product, scenario, log);
  const hasFolder = scenario.steps.some(({ type }) => type === "write-folder");
  for (const watch of hasFolder ? FOLDER_WATCHERS : WATCHERS) watch(world);
  watchTimers(world, scenario);

  function onError(error): void {
    if (error instanceof ProcessExit) return;
    world.report(
      `0/uncaught: ${String(error?.message).replace(/\d+/g, "N").slice(0, 60)}`,
      error?.stack,
    );
  }

  async function watchdog(): Promise<void> {
    while (world.clock.events < EVENTS_MAX) await world.clock.sleep(10_000);
    world.report("0/the run does not end", `it has had ${EVENTS_MAX} events`);
  }

  process.on("unhandledRejection", onError).on("uncaughtException", onError);
  const steps = world.run(() => world.failures.some(({ kind }) => kind === until)).catch(onError);
  const ended = Promise.race([steps, watchdog()]).then(() => world.close());
  await world.clock.run(ended.catch(onError), onError);
  process.off("unhandledRejection", onError).off("uncaughtException", onError);
  for (const gap of world.kernel.gaps)
    world.report(`0/the simulation has no ${gap.slice(0, 60)}`, gap);
  return world;
}
