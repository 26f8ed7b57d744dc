/**
 * `npm run bench:planned -w @flotilla/harness`, as root: counts the requests that planned operations fail.
 * `SIDE=`, `SERVER=`, `CHECK=` and `ONLY=` list sides, application servers, health checks and operations,
 * with commas. `ROUNDS=` defaults to 3.
 * `RELEASE=` measures an earlier release instead: its commit, or the directory of a built checkout.
 * `KEEP=1` keeps the machines' files, with their daemons' logs.
 */
import { once } from "node:events";
import { chmodSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dockerUnavailable } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { installLaptopTools } from "../docker/distance.js";
import type { Cleanup } from "../docker/trial.js";
import { findRelease } from "../release.js";
import { RELEASE, ROUNDS } from "../table.js";
import { APP_SERVERS, type Cell, CHECKS, isMainCell } from "./cells.js";
import { OPERATIONS, type Operation } from "./operations.js";
import { formatResult, formatTables, type Run, seconds } from "./report.js";
import { firstUp, ownRestartMs, runOperations } from "./round.js";
import { SIDES, type Side } from "./sides.js";
import { type Site, siteUnavailable, startSite } from "./site.js";

/** Returns the items that an environment variable names, or all. */
function select<T extends { readonly name: string }>(variable: string, all: readonly T[]): T[] {
  const names = all.map(({ name }) => name);
  const wanted = process.env[variable]?.split(",") ?? names;
  const unknown = wanted.find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw new Error(`${variable}= has the unknown name "${unknown}"\nhint: give some of ${names}`);
  }
  return all.filter(({ name }) => wanted.includes(name));
}

const sides = select("SIDE", SIDES);
const operations = select("ONLY", OPERATIONS);
const checks = select("CHECK", CHECKS);
const cells = select("SERVER", APP_SERVERS).flatMap((server) =>
  checks.map((check) => ({ server, check })),
);
const needsDocker = sides.some(({ engine }) => engine === "docker");
const problem = siteUnavailable() ?? (needsDocker ? dockerUnavailable() : undefined);
if (problem !== undefined) throw new Error(`cannot run the benchmark: ${problem}`);
if (sides.some(({ roundTripMs }) => roundTripMs !== undefined)) installLaptopTools();
const { KEEP } = process.env;
const release = realpathSync(RELEASE ? await findRelease(RELEASE) : REPOSITORY);
const runs: Run[] = [];
const cleanups: Cleanup[] = [];

function operationsOf(side: Side, cell: Cell): Operation[] {
  const ofSide = operations.filter(({ name }) => side.operations?.includes(name) ?? true);
  return ofSide.filter(({ isCrossed }) => isMainCell(cell) || (isCrossed && side.isCrossed));
}

function start(side: Side): Promise<Site> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-planned-"));
  chmodSync(directory, 0o755);
  if (KEEP) console.error(`The files of ${side.name} stay in ${directory}`);
  else cleanups.push(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  return startSite(side, { directory, release, cleanups });
}

/** Deploys a cell, runs its operations, and removes it. */
async function measureCell(site: Site, cell: Cell, round: number): Promise<void> {
  const wanted = operationsOf(site.side, cell);
  if (wanted.length === 0) return;
  const labels = [site.side.name, cell.server.name, cell.check.name];
  const print = (text: string): void =>
    console.error(`Round ${round}, ${labels.join(", ")}, ${text}`);

  const { shop, upMs } = await firstUp(site, cell);
  const run: Run = { labels, upMs, ownRestartMs: Number.NaN, results: [] };
  runs.push(run);
  for await (const result of runOperations(shop, wanted)) {
    run.results.push(result);
    print(formatResult(result));
  }

  // This comes last, because Traefik sends requests to its container too.
  run.ownRestartMs = await ownRestartMs(shop);
  print(`first up ${seconds(upMs)}, own stop and start ${seconds(run.ownRestartMs)}`);
  await site.cli("compose", "down", "--volumes");
}

/** The sides take turns, so that a change in the host's load affects all of them. */
async function measure(): Promise<void> {
  const sites: Site[] = [];
  for (const side of sides) {
    if (cells.some((cell) => operationsOf(side, cell).length > 0)) sites.push(await start(side));
  }
  for (let round = 1; round <= ROUNDS; round++) {
    for (const cell of cells) {
      for (const site of sites) await measureCell(site, cell, round);
    }
  }
}

const interrupted = Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
const signal = await Promise.race([measure(), interrupted]).catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
console.log(formatTables(runs));
for (let undo = cleanups.pop(); undo; undo = cleanups.pop()) {
  await Promise.resolve().then(undo).catch(console.error);
}
if (signal !== undefined) process.exit(130);
