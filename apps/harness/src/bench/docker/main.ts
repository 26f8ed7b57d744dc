/**
 * `npm run bench:docker -w @flotilla/harness`, as root: the same work on Flotilla and on Docker with
 * Compose and Swarm. `ONLY=` matches scenarios, or `deployment` or `running` for all of that kind.
 * `SIDE=` matches sides, and `ROUNDS=` defaults to 3. running.ts has further settings.
 * `RELEASE=` adds an earlier release as a third side: its commit, or the directory of a built checkout.
 * `PROFILE=` names a directory for Flotilla's logs and CPU profiles.
 */
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { dockerUnavailable } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { findRelease } from "../release.js";
import { isWanted, RELEASE, ROUNDS } from "../table.js";
import { DEPLOYMENT } from "./deployment.js";
import { installLaptopTools } from "./distance.js";
import { HOME, HOME_FILES } from "./home.js";
import { prepareHomeFiles } from "./home-projects.js";
import { writeLargeContext } from "./projects.js";
import { prepareImages } from "./registry.js";
import { formatReport } from "./report.js";
import { type Row, shown, titleOf } from "./rows.js";
import { RUNNING, SCALE, writeStreamInput } from "./running.js";
import { DOCKER, flotilla, type Side } from "./sides.js";
import { type Cleanup, GROUPS, type Scenario, startTrial, type Trial } from "./trial.js";
import { hostUsage } from "./usage.js";

const SIDE = new RegExp(process.env["SIDE"] ?? "", "i");

let isInterrupted = false;
/** Ends a trial early, so that its machines and files are removed. */
const interrupted = new Promise<void>((resolve) => {
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      isInterrupted = true;
      resolve();
    });
  }
});

/** A side, and the column that collects its figures. */
interface Entrant {
  readonly side: Side;
  readonly title: string;
  readonly samples: Map<Row, number[]>;
}

function entrant(side: Side, title: string = side.name): Entrant {
  return { side, title, samples: new Map() };
}

/** Each side gets its own copy. Otherwise the side that starts second would share its memory with the first. */
function copyNode(directory: string): string {
  mkdirSync(directory);
  const node = join(directory, "node");
  copyFileSync(process.execPath, node);
  return node;
}

async function earlierRelease(release: string, node: string): Promise<Entrant> {
  const root = await findRelease(release);
  return entrant(flotilla({ name: "Release", root, node }), basename(release));
}

/** One round of one side. */
type Turn = Pick<Trial, "side" | "directory" | "record"> & { readonly title: string };

async function runWithCosts({ name, run }: Scenario, trial: Trial): Promise<void> {
  const before = hostUsage();
  await run(trial);
  const after = hostUsage();
  trial.record(`${name}/Cpu`, after.cpuMs - before.cpuMs);
  trial.record(`${name}/Written`, after.writtenMegabytes - before.writtenMegabytes);
  trial.record(`${name}/Memory`, trial.machines[0]!.megabytes());
}

/**
 * Runs a group's scenarios for each turn, one after the other. The machines of all turns stay until
 * their common idle period is over.
 */
async function runTogether(group: readonly Scenario[], turns: readonly Turn[]): Promise<void> {
  const cleanups: Cleanup[] = [];
  const watches: (() => Promise<void>)[] = [];
  /** After a failure, the other trials still give their figures. */
  const attempt = ({ title }: Turn, work: () => Promise<unknown>): Promise<unknown> =>
    Promise.race([work(), interrupted]).catch((error: unknown) => {
      console.error(`${title} failed:`, error);
      process.exitCode = 1;
    });
  for (const turn of turns) {
    if (isInterrupted) break;
    await attempt(turn, async () => {
      const trial = await startTrial(GROUPS[group[0]!.group], turn, cleanups);
      for (const scenario of group) {
        await runWithCosts(scenario, trial);
        const { watch } = scenario;
        if (watch) watches.push(async () => void (await attempt(turn, () => watch(trial))));
      }
    });
  }
  await Promise.all(watches.map((watch) => watch()));
  for (let undo = cleanups.pop(); undo; undo = cleanups.pop()) {
    await Promise.resolve().then(undo).catch(console.error);
  }
}

/** Returns the turns of a round. A trial inherits the disk's pending work and the caches, so the sides take turns to go first. */
function turnsOf(round: number, entrants: readonly Entrant[], directory: string): Turn[] {
  return entrants.map((_, index) => {
    const { side, samples } = entrants[(index + round - 1) % entrants.length]!;
    const title = `Round ${round}, ${side.name}`;
    const record = (row: Row, value: number): void => {
      samples.set(row, [...(samples.get(row) ?? []), value]);
      console.error(`${title}: ${titleOf(row)}: ${shown(row, value)}`);
    };
    return { side, directory, record, title };
  });
}

async function main(directory: string): Promise<void> {
  const scenarios = [
    ...DEPLOYMENT.filter(({ name }) => isWanted(name) || isWanted("deployment")),
    ...RUNNING.filter(({ name }) => isWanted(name) || isWanted("running")),
    ...(isWanted(HOME.name) ? [HOME] : []),
  ];
  if (scenarios.length === 0) {
    const names = [...DEPLOYMENT, ...RUNNING, HOME].map(({ name }) => name).join(", ");
    throw new Error(
      `ONLY= matches no scenario\nhint: give deployment, running, or some of ${names}`,
    );
  }
  const has = (wanted: string): boolean => scenarios.some(({ name }) => name === wanted);
  const groups = Object.keys(GROUPS)
    .map((name) => scenarios.filter(({ group }) => group === name))
    .filter(({ length }) => length > 0);
  const waiting = groups.filter((group) => group.some(({ watch }) => watch));
  const node = copyNode(join(directory, "this"));
  const profiles = process.env["PROFILE"];
  const results = {
    flotilla: entrant(flotilla({ name: "Flotilla", root: REPOSITORY, node, profiles })),
    docker: entrant(DOCKER),
    ...(RELEASE && {
      release: await earlierRelease(RELEASE, copyNode(join(directory, "earlier"))),
    }),
  };
  const entrants = Object.values(results).filter(({ side }) => SIDE.test(side.name));
  prepareImages();
  if (has("laptop")) installLaptopTools();
  if (has(HOME.name)) await prepareHomeFiles(join(directory, HOME_FILES));
  if (has("build")) writeLargeContext(join(directory, "large"));
  if (has("streams")) writeStreamInput(directory);
  const rounds = Array.from({ length: ROUNDS }, (_, i) => turnsOf(i + 1, entrants, directory));
  for (const turns of rounds) {
    for (const group of groups.filter((one) => !waiting.includes(one))) {
      for (const turn of turns) await runTogether(group, [turn]);
    }
  }
  for (const group of waiting) await runTogether(group, rounds.flat());
  console.log(formatReport(results));
  if (SCALE !== 1) console.log(`\nThe running rows had ${SCALE} times the work that they name.`);
}

const problem = SIDE.test(DOCKER.name) ? dockerUnavailable() : undefined;
if (problem !== undefined) throw new Error(problem);
const directory = mkdtempSync(join(tmpdir(), "flotilla-bench-"));
chmodSync(directory, 0o755);
await main(directory).finally(() => rmSync(directory, { recursive: true, force: true }));
if (isInterrupted) process.exit(130);
