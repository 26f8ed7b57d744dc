// A home server as people run it: `up -d` without `--wait`, and health checks with Docker's default timing.
import { execFile, execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { waitFor } from "@flotilla/test-support";
import { median } from "../table.js";
import {
  LARGE_BYTES,
  PROJECTS,
  SITE_HOST,
  SITE_PORT,
  TRAEFIK_PORT,
  writeProject,
  writeProxy,
} from "./home-projects.js";
import { REGISTRY } from "./registry.js";
import type { Row } from "./rows.js";
import { DOCKER } from "./sides.js";
import { check, type Scenario, secondsOf, type Trial } from "./trial.js";

/** The name of the directory for `prepareHomeFiles`, in a trial's directory. */
export const HOME_FILES = "home";

const REQUESTS = 5_000;
const CONNECTIONS = 2_000;
const REPEATS = [1, 2, 3];
const SERVER_IPV6 = "fd77::1";
/** An `up` has started its containers after this time, and then only waits. */
const START_MS = 2_000;
/** Frequent polls would take the processor from a boot. */
const POLL = { intervalMs: 200 };

async function homeServer(trial: Trial): Promise<void> {
  const [first = "", ...others] = PROJECTS;
  await startProxy(trial);

  // The wait for a first health check is idle, so the next rows are measured meanwhile.
  const firstUp = recordMedian(trial, "homeFirstUp", [first], (name) => deploy(trial, name, 1));
  await Promise.race([firstUp, sleep(START_MS)]);
  await recordMedian(trial, "homeFirstStart", others, (name) => deploy(trial, name, 1, "no-wait"));
  await untilAllAnswer(trial);
  await measureRequests(trial, "homeTraefik", TRAEFIK_PORT);
  await measureIpv6(trial);
  await firstUp;

  await measureUpdates(trial);
  await measureBoot(trial);
  await measureIngress(trial);
}

async function startProxy(trial: Trial): Promise<void> {
  const { side, machines, directory } = trial;
  await machines[0]!.run([...side.cli, ...asDocker(trial), "network", "create", "proxy"]);
  await machines[0]!.run([...side.cli, ...asDocker(trial), "pull", `${REGISTRY}/busybox`]);
  writeProxy(folderOf(trial, "proxy"), join(directory, HOME_FILES));
  await up(trial, "proxy");
  execFileSync("sync");
}

async function measureUpdates(trial: Trial): Promise<void> {
  // Two of these five mount the socket, which is about their share of all projects.
  const names = PROJECTS.slice(2, 7);
  // Wait for their first health checks.
  for (const name of names) await up(trial, name);

  await recordMedian(trial, "homeUnchangedUp", [...names, ...names], (name) => up(trial, name));
  await recordMedian(trial, "homeChangedUp", names.slice(-1), (name) => deploy(trial, name, 2));
  await recordMedian(trial, "homeChangedStart", names, (name) => deploy(trial, name, 3, "no-wait"));
}

async function measureRequests(trial: Trial, row: Row, port: number): Promise<void> {
  const url = `http://${trial.machines[0]!.host.ip}:${port}/`;
  await untilAnswer(trial, SITE_HOST, url);
  const args = ["-k", "-H", `Host: ${SITE_HOST}`, url];
  await recordMedian(trial, row, REPEATS, () => sendRequests(trial, REQUESTS, args));
}

async function measureIpv6(trial: Trial): Promise<void> {
  const url = `http://[${SERVER_IPV6}]:${SITE_PORT}/`;
  const add = ["ip", "address", "add"];
  await onClient(trial, [...add, "fd77::fe/64", "dev", "br0", "nodad"]);
  await trial.machines[0]!.run([...add, `${SERVER_IPV6}/64`, "dev", "eth0", "nodad"]);
  await untilAnswer(trial, SITE_HOST, url);

  await recordMedian(trial, "homeConnections", REPEATS, () =>
    sendRequests(trial, CONNECTIONS, [url]),
  );
  await recordMedian(trial, "homeDownload", REPEATS, async () => {
    const size = await curl(trial, ["--write-out", "%{size_download}", `${url}large`]);
    check("the download's size", Number(size), LARGE_BYTES);
  });
}

async function measureBoot(trial: Trial): Promise<void> {
  const machine = trial.machines[0]!;
  await untilAllAnswer(trial);
  execFileSync("sync");
  await machine.reboot();
  // The client must not wait for its entry of the machine's former link to expire.
  await onClient(trial, ["ip", "neighbour", "flush", "dev", "br0"]);
  await trial.side.resume(machine);
  trial.record("homeBoot", await secondsOf(() => untilAllAnswer(trial)));
}

/** Docker has no ingress, so it keeps Traefik. */
async function measureIngress(trial: Trial): Promise<void> {
  if (trial.side === DOCKER) return measureRequests(trial, "homeIngress", TRAEFIK_PORT);

  const route = { "x-flotilla": { ingress: `${SITE_HOST} 80 tls=off` } };
  writeProxy(folderOf(trial, "proxy"), join(trial.directory, HOME_FILES), route);
  await up(trial, "proxy");
  await measureRequests(trial, "homeIngress", 80);
}

/** Does some work for each item in turn, and records the median time. */
async function recordMedian<Item>(
  { record }: Trial,
  row: Row,
  items: readonly Item[],
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  const times: number[] = [];
  for (const item of items) times.push(await secondsOf(() => work(item)));
  record(row, median(times));
}

function deploy(trial: Trial, name: string, version: number, mode?: "no-wait"): Promise<string> {
  writeProject(folderOf(trial, name), name, version);
  return up(trial, name, mode);
}

/** Docker ignores the setting, whereas it would refuse `--no-wait`. */
function up(trial: Trial, name: string, mode?: "no-wait"): Promise<string> {
  const setting = mode === "no-wait" ? ["env", "FLOTILLA_WAIT=false"] : [];
  const argv = [...setting, ...trial.side.cli, ...asDocker(trial), "compose", "up", "-d"];
  return trial.machines[0]!.run(argv, folderOf(trial, name));
}

function asDocker({ side }: Trial): string[] {
  return side === DOCKER ? [] : ["docker"];
}

function folderOf({ machines }: Trial, project: string): string {
  return join(machines[0]!.directory, "projects", project);
}

async function untilAllAnswer(trial: Trial): Promise<void> {
  const url = `http://${trial.machines[0]!.host.ip}:${TRAEFIK_PORT}/hostname`;
  for (const name of PROJECTS) await untilAnswer(trial, `${name}.test`, url);
}

async function untilAnswer(trial: Trial, host: string, url: string): Promise<void> {
  const args = ["--max-time", "1", "--header", `Host: ${host}`, url];
  await waitFor(`an answer of ${host}`, () => curl(trial, args), POLL);
}

/** Sends requests from 20 clients at once. Throws unless all succeed. */
async function sendRequests(trial: Trial, count: number, args: readonly string[]): Promise<void> {
  const report = await onClient(trial, ["ab", "-q", "-c", "20", "-n", `${count}`, ...args]);
  check("failed requests", /Failed requests: +(\d+)/.exec(report)?.[1], "0");
  check("error responses", /Non-2xx responses: +(\d+)/.exec(report)?.[1], undefined);
}

function curl(trial: Trial, args: readonly string[]): Promise<string> {
  return onClient(trial, ["curl", "-fgsS", "--noproxy", "*", "--output", "/dev/null", ...args]);
}

/** Runs a command on another host of the server's network. */
async function onClient({ network }: Trial, argv: readonly string[]): Promise<string> {
  const [command = "", ...args] = [...network.enter, ...argv];
  const { stdout } = await promisify(execFile)(command, args);
  return stdout;
}

/** The scenario of the home server. */
export const HOME: Scenario = { name: "home", group: "home", run: homeServer };
