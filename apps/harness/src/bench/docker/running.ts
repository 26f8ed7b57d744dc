import { execFileSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { writeServing, writeSleepers } from "./projects.js";
import { OUTSIDE_NAME, startResolver } from "./resolver.js";
import type { Row } from "./rows.js";
import { socketCosts } from "./socket.js";
import { check, commandsIn, type Scenario, secondsOf, type Trial, untilSleepers } from "./trial.js";

/** `SCALE=` multiplies the amounts of work, to try the benchmark quickly. */
export const SCALE: number = Number(process.env["SCALE"] ?? 1);
/** `SETTLE=` and `IDLE=` are the seconds before and of the idle period. */
const SETTLE_MS = 1_000 * Number(process.env["SETTLE"] ?? 90);
const IDLE_MS = 1_000 * Number(process.env["IDLE"] ?? 60);

const scaled = (amount: number): number => Math.ceil(amount * SCALE);
const [LOOKUPS, BYTES, LINES] = [scaled(2_000), scaled(300e6), scaled(200_000)];
const [ROUND_TRIPS, CONTAINERS] = [scaled(30_000), scaled(20)];

/** Lets the work of a start end before the next step. */
const PAUSE_MS = 2_000;
const EXEC = ["compose", "exec", "-T"];

/** Starts some services of the project that the serving scenarios share. */
async function serving(trial: Trial, ...services: string[]) {
  const commands = commandsIn("serving", trial);
  writeServing(commands.cwd);
  await commands.cli("compose", "up", "-d", ...services);
  execFileSync("sync");
  /** Times a command whose streams a shell redirects. */
  async function timedWith(row: Row, args: readonly string[], redirection: string): Promise<void> {
    const shell = ["bash", "-o", "pipefail", "-c", `"$@" ${redirection}`, "bash"];
    const argv = [...shell, ...trial.side.cli, ...args];
    trial.record(row, await secondsOf(() => trial.machines[0]!.run(argv, commands.cwd)));
  }
  return { ...commands, timedWith };
}

/**
 * Prints the seconds of all look-ups at the pace of those that were answered at once, and the number of
 * the others. A lost query waits for glibc's timeout, which is shortened from 5 s to 1 s.
 */
const LOOK_UP = `
import os, socket, sys, time
os.environ["RES_OPTIONS"] = "timeout:1"
name, count, times = sys.argv[1], int(sys.argv[2]), []
for _ in range(count):
    began = time.monotonic()
    socket.getaddrinfo(name, 80)
    times.append(time.monotonic() - began)
answered = [each for each in times if each < 0.9]
print(sum(answered) / len(answered) * count, count - len(answered))`;

async function lookups(trial: Trial): Promise<void> {
  await using _resolver = await startResolver(trial.network, trial.machines[0]!.directory);
  const { cli } = await serving(trial, "client", "cache");
  async function lookUp(name: string, row: Row, stalls: Row): Promise<void> {
    const printed = await cli(...EXEC, "client", "python3", "-c", LOOK_UP, name, `${LOOKUPS}`);
    const [seconds, stalled] = printed.split(" ").map(Number);
    trial.record(row, seconds!);
    trial.record(stalls, stalled!);
  }
  await lookUp("cache", "serviceLookups", "serviceStalls");
  await lookUp(OUTSIDE_NAME, "outsideLookups", "outsideStalls");
}

async function roundTrips(trial: Trial): Promise<void> {
  const { timed } = await serving(trial, "cache", "peer");
  const benchmark = ["redis-benchmark", "-h", "cache", "-c", "1", "-t", "get", "-q"];
  await timed("roundTrips", [...EXEC, "peer", ...benchmark, "-n", `${ROUND_TRIPS}`]);
}

/** Writes the input of `streams`. All sides share it, so its cost must not count for the first. */
export function writeStreamInput(directory: string): void {
  execFileSync("sh", ["-c", `head -c ${BYTES} /dev/urandom >data`], { cwd: directory });
}

async function streams(trial: Trial): Promise<void> {
  const [data, copy] = [join(trial.directory, "data"), join(trial.machines[0]!.directory, "copy")];
  const { timed, timedWith } = await serving(trial, "client");
  await timedWith("intoExec", [...EXEC, "client", "sh", "-c", "cat >/data/file"], "<../data");
  execFileSync("sync");
  await timedWith("outOfExec", [...EXEC, "client", "cat", "/data/file"], "| cmp - ../data");
  await timed("copy", ["compose", "cp", "client:/data/file", copy]);
  execFileSync("cmp", [data, copy]);
  rmSync(copy);
}

async function logs(trial: Trial): Promise<void> {
  const { cwd, timed, timedWith } = await serving(trial, "talker");
  const line = "GET /items/%.0f 200 in 3 ms from a client with a long name";
  await timed("writeLog", [...EXEC, "talker", "sh", "-c", `seq -f '${line}' ${LINES} >/pipe`]);
  await sleep(PAUSE_MS);
  await timedWith("readLog", ["compose", "logs", "talker"], ">lines");
  const found = readFileSync(join(cwd, "lines"), "utf8").match(/GET \/items/g)?.length ?? 0;
  trial.record("linesMissing", LINES - found);
}

async function startSleepers(trial: Trial): Promise<void> {
  const { cwd, cli } = commandsIn("resting", trial);
  writeSleepers(cwd, CONTAINERS, { restart: "always" });
  await cli("compose", "up", "-d");
  await untilSleepers(trial.machines, CONTAINERS);
}

async function boot(trial: Trial): Promise<void> {
  const machine = trial.machines[0]!;
  async function timedBoot(row: Row): Promise<void> {
    execFileSync("sync");
    await machine.reboot();
    await trial.side.resume(machine);
    trial.record(row, await secondsOf(() => untilSleepers([machine], CONTAINERS)));
  }
  await startSleepers(trial);
  await sleep(PAUSE_MS);
  await timedBoot("powerOn");
  await sleep(PAUSE_MS);
  await machine.stopDaemon();
  await timedBoot("reboot");
}

async function idleCpu({ machines: [machine], record }: Trial): Promise<void> {
  await sleep(SETTLE_MS);
  const before = machine!.cpuMs();
  await sleep(IDLE_MS);
  record("idleCpu", ((machine!.cpuMs() - before) * 60_000) / IDLE_MS);
  check("containers", machine!.sleepers(), CONTAINERS);
}

/** The scenarios that measure an application while it runs, in the order in which they run. */
export const RUNNING: readonly Scenario[] = [
  { name: "lookups", group: "serving", run: lookups },
  { name: "trips", group: "serving", run: roundTrips },
  { name: "streams", group: "serving", run: streams },
  { name: "logs", group: "serving", run: logs },
  { name: "boot", group: "rebooted", run: boot },
  { name: "socket", group: "watched", run: (trial) => socketCosts(trial, scaled(200)) },
  { name: "resting", group: "resting", run: startSleepers, watch: idleCpu },
];
