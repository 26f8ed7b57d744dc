import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { connectSystemd } from "../../src/systemd/index.js";
import { startReal } from "../support/real.js";
import { describeMismatch, type Outcome } from "./outcome.js";
import { NO_SYSTEMD, RealSystemd } from "./real-systemd.js";
import { runAll } from "./run-scenarios.js";
import { MOUNTS_DIRECTORY, SCENARIOS, type Scenario } from "./scenarios.js";
import { unitsFromLog, withoutReadings } from "./systemd-log.js";

if (NO_SYSTEMD) console.warn(`skipped: ${NO_SYSTEMD}`);

/** The concurrency of each round. Later rounds retry the timed scenarios that differed, one at a time. */
const ROUNDS = [6, 1, 1];
/** More mismatches than this are a real fault, or the machine is too busy for the comparison. */
const RETRIED_MAX = 25;
/** Where scenarios create files. The directories of a dynamic user are in `private`. */
const SHARED_FOLDERS = ["/tmp", "/var/tmp", "/run", "/run/private", "/var/lib", "/var/lib/private"];

type Outcomes = ReadonlyMap<Scenario, Outcome>;
type Run = (scenarios: readonly Scenario[], concurrency: number) => Promise<Outcomes>;

/**
 * A daemon reload disturbs other scenarios, even finished ones: it resets start counts and the state
 * of path units. Scenarios that reload therefore run separately, one at a time.
 */
async function runIsolatingReloads(
  run: Run,
  scenarios: readonly Scenario[],
  concurrency: number,
): Promise<Outcomes> {
  const loads = ({ reloaded }: Scenario): boolean => reloaded.size > 0;
  const outcomes = new Map<Scenario, Outcome>();
  for (const apart of [false, true]) {
    const some = scenarios.filter((scenario) => loads(scenario) === apart);
    if (some.length === 0) continue;
    for (const [scenario, outcome] of await run(some, apart ? 1 : concurrency)) {
      outcomes.set(scenario, outcome);
    }
  }
  return outcomes;
}

/** Runs the scenarios on a dedicated systemd. */
async function runOnSystemd(
  scenarios: readonly Scenario[],
  concurrency: number,
): Promise<Outcomes> {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-systemd-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const systemd = await RealSystemd.boot(directory);
  const supervisor = await connectSystemd({ root: directory });
  try {
    const subject = {
      supervisor,
      kill: (pid: number) => systemd.inside("kill", "-KILL", `${pid}`),
      units: async (some: readonly Scenario[]) => {
        const log = withoutReadings(await systemd.log());
        return new Map(some.map((scenario) => [scenario, unitsFromLog(log, scenario)]));
      },
    };
    return await runAll(subject, scenarios, concurrency);
  } catch (cause) {
    throw new Error(`the scenarios failed on systemd\n${await systemd.lastWords()}`, { cause });
  } finally {
    await supervisor.detach();
    await systemd.stop();
  }
}

async function runOnSupervisor(
  scenarios: readonly Scenario[],
  concurrency: number,
): Promise<Outcomes> {
  // Those of a run that was killed.
  await removeLeftovers(scenarios);
  // Fails if the path exists, so nothing that others made is ever removed.
  await mkdir(MOUNTS_DIRECTORY);
  const { supervisor, states } = await startReal();
  const subject = {
    supervisor,
    kill: (pid: number) => process.kill(pid, "SIGKILL"),
    units: async (some: readonly Scenario[]) => {
      const outcomes = new Map<Scenario, Outcome["units"]>();
      for (const scenario of some) {
        const units: Record<string, Outcome["units"][string]> = {};
        for (const unit of scenario.units.keys()) {
          const { result } = (await supervisor.status(unit))!;
          units[unit.slice(scenario.name.length + 1)] = {
            // systemd's log has no state that follows itself.
            states: states(unit).filter((sub, i, all) => sub !== all[i - 1]),
            result,
          };
        }
        outcomes.set(scenario, units);
      }
      return outcomes;
    },
  };
  try {
    return await runAll(subject, scenarios, concurrency);
  } finally {
    await supervisor.shutdown();
    await removeLeftovers(scenarios);
    await removeMounts();
  }
}

/** Removes files that scenarios left outside the supervisor's folders, which a rerun would find. */
async function removeLeftovers(scenarios: readonly Scenario[]): Promise<void> {
  // A scenario's name alone would also match other tests' directories, such as flotilla-limits-XXXXXX.
  const named = scenarios
    .flatMap(({ units, reloaded }) => [...units.values(), ...reloaded.values()])
    .flatMap((text) => text.match(/flotilla-[\w-]+/g) ?? []);
  for (const folder of SHARED_FOLDERS.filter((one) => existsSync(one))) {
    for (const name of await readdir(folder)) {
      const isLeft = named.some((start) => name.startsWith(start));
      if (isLeft) await rm(join(folder, name), { recursive: true, force: true });
    }
  }
}

async function removeMounts(): Promise<void> {
  const mounts = (await readFile("/proc/self/mounts", "utf8")).split("\n");
  const places = mounts.map((line) => line.split(" ")[1] ?? "");
  for (const place of places.filter((one) => one.startsWith(`${MOUNTS_DIRECTORY}/`)).reverse()) {
    spawnSync("umount", ["-l", place]);
  }
  await rm(MOUNTS_DIRECTORY, { recursive: true, force: true });
}

/** The scenarios of the integration tier. Those of the full tier are the others, so both files can run at once. */
export const SAMPLE: readonly Scenario[] = SCENARIOS.filter(({ title }) =>
  /^(before|binds-to|condition-unmet|conflicts|exec-fails|forking-fails|upholds|wants-fails)$/.test(
    title,
  ),
);

/** Defines tests that run the scenarios under systemd and under this package, and compare the results. */
export function comparisonTests(scenarios: readonly Scenario[]): void {
  const wrong = new Map<Scenario, string>();
  /** The mismatches after which a scenario was run again. */
  const retried = new Map<Scenario, string[]>();
  let hasRun = false;

  it("runs the scenarios on both systemd and the supervisor", { timeout: 1_200_000 }, async () => {
    let left = scenarios;
    for (const concurrency of ROUNDS) {
      for (const scenario of left.filter((one) => wrong.has(one))) {
        retried.set(scenario, [...(retried.get(scenario) ?? []), wrong.get(scenario)!]);
        wrong.delete(scenario);
      }
      const runs = [runOnSystemd, runOnSupervisor].map((run) =>
        runIsolatingReloads(run, left, concurrency),
      );
      // If one side fails, the other must still end before the test's clean-up begins.
      await Promise.allSettled(runs);
      const [theirs, ours] = await Promise.all(runs);
      for (const scenario of left) {
        const difference = describeMismatch(scenario, ours.get(scenario)!, theirs.get(scenario)!);
        if (difference === undefined) continue;
        wrong.set(scenario, difference);
        console.warn(`${scenario.title}, ${concurrency} at once: ${difference}`);
      }
      left = [...wrong.keys()].filter(({ isTimed }) => isTimed);
      if (left.length === 0 || left.length > RETRIED_MAX) break;
    }
    hasRun = true;
    const counts = [...retried].map(([{ title }, { length }]) => `\n  ${title}: ${length}`);
    console.warn(
      `${retried.size} of ${scenarios.length} scenarios needed retries${counts.join("")}`,
    );
    expect(left.length, "mismatched scenarios").toBeLessThanOrEqual(RETRIED_MAX);
  });

  it.for(scenarios)("$title", (scenario, { task }) => {
    // The closing summary lists these.
    if (retried.has(scenario)) Object.assign(task.meta, { retries: retried.get(scenario) });
    expect(hasRun, "whether the scenarios ran").toBe(true);
    const difference = wrong.get(scenario);
    if (difference !== undefined) throw new Error(difference);
  });
}
