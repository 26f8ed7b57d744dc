import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { TestNetwork } from "@flotilla/test-support";
import { median } from "../table.js";
import { moveAway } from "./distance.js";
import { Machine } from "./machine.js";
import { startRegistry } from "./registry.js";
import type { Row } from "./rows.js";
import type { Side } from "./sides.js";

/** One side's running machines. */
export interface Trial {
  readonly side: Side;
  readonly network: TestNetwork;
  readonly machines: readonly Machine[];
  /** Boots one more machine, 50 ms away from the others. */
  readonly addLaptop: () => Promise<Machine>;
  /** Has the projects. `large` is the large build context. */
  readonly directory: string;
  readonly record: (row: Row, value: number) => void;
}

/** The number of machines in each group. */
export const GROUPS = {
  single: 1,
  fresh: 1,
  cluster: 3,
  remote: 3,
  serving: 1,
  rebooted: 1,
  resting: 1,
  watched: 1,
  home: 1,
} as const;

/** Steps that depend on each other. Scenarios of one group share their machines. */
export interface Scenario {
  readonly name: string;
  readonly group: keyof typeof GROUPS;
  run(trial: Trial): Promise<void>;
  /** A measurement that only waits. All sides and rounds take it at the same time, after their `run`. */
  watch?(trial: Trial): Promise<void>;
}

/** Undoes a step of a trial's set-up. */
export type Cleanup = () => unknown;

const LAPTOP_ROUND_TRIP_MS = 50;
const START_MS = 180_000;

/** Starts a side on new machines, in a network that has no uplink. Adds to `cleanups`, even if it fails. */
export async function startTrial(
  count: number,
  options: Pick<Trial, "side" | "directory" | "record">,
  cleanups: Cleanup[],
): Promise<Trial> {
  const place = mkdtempSync(join(options.directory, "trial-"));
  cleanups.push(() => rmSync(place, { recursive: true, force: true, maxRetries: 10 }));
  chmodSync(place, 0o755);
  const network = await TestNetwork.create();
  cleanups.push(() => network[Symbol.asyncDispose]());
  const registry = await startRegistry(network, place);
  cleanups.push(() => registry[Symbol.asyncDispose]());
  async function boot(name: string): Promise<Machine> {
    const machine = await Machine.boot(await network.addHost(name), join(place, name));
    cleanups.push(() => machine[Symbol.asyncDispose]());
    machine.environment["SSL_CERT_FILE"] = registry.certificate;
    return machine;
  }
  async function addLaptop(): Promise<Machine> {
    const laptop = await boot("laptop");
    const link = await moveAway(laptop.host, network, LAPTOP_ROUND_TRIP_MS);
    cleanups.push(() => link[Symbol.dispose]());
    return laptop;
  }
  const machines: Machine[] = [];
  while (machines.length < count) machines.push(await boot(`m${machines.length + 1}`));
  await options.side.start(machines);
  cleanups.push(() => options.side.finish?.(machines));
  return { ...options, network, machines, addLaptop };
}

/** Functions that run a side's CLI in a project. */
export interface Commands {
  readonly cwd: string;
  cli(...args: string[]): Promise<string>;
  /** Records the median time of a command. */
  timed(row: Row, args: readonly string[], repeats?: number): Promise<void>;
}

/** Returns the commands for a project on the first machine. */
export function commandsIn(
  project: string,
  { side, machines, directory, record }: Trial,
): Commands {
  const cwd = join(directory, project);
  const cli = (...args: string[]): Promise<string> => machines[0]!.run([...side.cli, ...args], cwd);
  async function timed(row: Row, args: readonly string[], repeats = 1): Promise<void> {
    const times: number[] = [];
    while (times.length < repeats) times.push(await secondsOf(() => cli(...args)));
    record(row, median(times));
  }
  return { cwd, cli, timed };
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1_000;
}

export async function untilSleepers(machines: readonly Machine[], count: number): Promise<void> {
  const signal = AbortSignal.timeout(START_MS);
  while (machines.reduce((sum, machine) => sum + machine.sleepers(), 0) !== count) {
    await sleep(50, undefined, { signal });
  }
}

export function check(what: string, actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`${what}: expected ${expected}, got ${actual}`);
}
