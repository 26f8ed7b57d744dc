import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { answersDuring } from "./laptop.js";
import {
  TIMINGS,
  writeApplication,
  writeReplicas,
  writeSleepers,
  writeSourceFile,
} from "./projects.js";
import { REGISTRY } from "./registry.js";
import type { Row } from "./rows.js";
import { check, commandsIn, type Scenario, secondsOf, type Trial, untilSleepers } from "./trial.js";

/** Lets background work end before memory is read, or a cluster is used. */
const SETTLE_MS = 5_000;
const UP = ["compose", "up", "-d", "--wait"];

async function idle({ machines, record }: Trial): Promise<void> {
  await sleep(2 * SETTLE_MS);
  record("idleMemory", machines[0]!.megabytes());
}

async function application(trial: Trial): Promise<void> {
  const { cwd, cli, timed } = commandsIn("app", trial);
  writeApplication(cwd, "one");
  await timed("firstUp", UP);
  await timed("unchangedUp", UP);
  writeApplication(cwd, "two");
  await timed("edit", [...UP, "--build"]);
  check("the response", await trial.machines[0]!.run(["bash", "-c", GET]), "two");
  writeApplication(cwd, "three", { monitor: "0s" });
  await timed("editUnmonitored", [...UP, "--build"]);
  check("the response", await trial.machines[0]!.run(["bash", "-c", GET]), "three");
  await timed("ps", ["compose", "ps"], 3);
  await timed("exec", ["compose", "exec", "-T", "cache", "true"], 3);
  await cli("image", "pull", `${REGISTRY}/busybox`);
  await timed("run", ["run", "--rm", `${REGISTRY}/busybox`, "true"], 3);
  await timed("down", ["compose", "down"]);
  await timed("upAgain", UP);
  await cli("compose", "down");
}

/**
 * Separates the wait for the database's first health check from the work of a first `up`. It needs a
 * machine without images. The database is the only service with data, so only its checks wait.
 */
async function health(trial: Trial): Promise<void> {
  const { cwd, cli, timed } = commandsIn("app", trial);
  async function upOnNewData(row: Row, timing: object, ...services: string[]): Promise<void> {
    writeApplication(cwd, "one", { timing });
    await timed(row, [...UP, ...services]);
    await cli("compose", "down", "--volumes");
  }
  await upOnNewData("eagerFirstUp", TIMINGS.eager);
  await upOnNewData("eagerDatabase", TIMINGS.eager, "db");
  await upOnNewData("everySecondDatabase", TIMINGS.everySecond, "db");
  await upOnNewData("defaultDatabase", TIMINGS.defaults, "db");
}

/** Prints the application's response. Docker's tree has no curl. */
const GET = `exec 3<>/dev/tcp/127.0.0.1/8000; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; tail -n 1 <&3`;

async function build(trial: Trial): Promise<void> {
  const { cwd, cli, timed } = commandsIn("large", trial);
  const args = ["image", "build", "-t", "localhost/large", "."];
  await cli("image", "pull", `${REGISTRY}/debian`);
  await timed("firstBuild", args);
  await timed("unchangedBuild", args);
  const content = writeSourceFile(cwd, 0);
  await timed("changedBuild", args);
  const copied = await cli("run", "--rm", "localhost/large", "cat", "/src/0/0");
  check("the changed file", copied.trim(), content);
}

async function many(trial: Trial): Promise<void> {
  const { cwd, cli, timed } = commandsIn("many", trial);
  const machine = trial.machines[0]!;
  writeSleepers(cwd, 100);
  await cli("image", "pull", `${REGISTRY}/busybox`);
  await timed("manyUp", ["compose", "up", "-d"]);
  check("containers", machine.sleepers(), 100);
  await sleep(SETTLE_MS);
  trial.record("manyMemory", machine.megabytes());
  await timed("manyDown", ["compose", "down"]);
  check("containers", machine.sleepers(), 0);
}

/** The clock stops when the processes exist, because Swarm's command does not wait for them. */
async function spread(trial: Trial): Promise<void> {
  const { side, machines, record } = trial;
  const { cwd, cli } = commandsIn("many", trial);
  writeSleepers(cwd, 30);
  await sleep(SETTLE_MS);
  const started = secondsOf(() => untilSleepers(machines, 30));
  record("spread", (await Promise.all([started, cli(...side.spread(30))]))[0]);
}

async function failover(trial: Trial): Promise<void> {
  const { machines, record } = trial;
  if (machines[0]!.sleepers() === 0) await spread(trial);
  await sleep(SETTLE_MS / 2);
  const lost = machines[2]!;
  const count = lost.sleepers();
  if (count !== 10) console.error(`warning: the machine that fails has ${count} containers`);
  const failOver = () => Promise.all([lost.powerOff(), untilSleepers(machines.slice(0, 2), 30)]);
  record("failover", await secondsOf(failOver));
}

async function remoteUpdate(trial: Trial): Promise<void> {
  const { side, machines, directory, record } = trial;
  const cwd = join(directory, "shop");
  const hosts = machines.map(({ host }) => host);
  const laptop = await trial.addLaptop();
  await side.connect(laptop, machines);
  async function deploy(text: string): Promise<void> {
    writeReplicas(cwd, text, side.routing);
    for (const args of side.deploy) await laptop.run([...side.cli, ...args], cwd);
  }
  const serves = async (text: string): Promise<boolean> =>
    (await answersDuring(hosts, () => sleep(1_000))).every((answer) => answer === text);
  // The registry outlives a trial, and must not have the new layer.
  const [before, after] = [randomUUID(), randomUUID()];
  await deploy(before);
  await waitFor("all proxies", () => serves(before));
  await sleep(SETTLE_MS);
  const update = async () => record("laptop", await secondsOf(() => deploy(after)));
  const answers = await answersDuring(hosts, update);
  record("laptopFailures", answers.filter((answer) => answer === null).length);
  check("all replicas are updated", await serves(after), true);
}

/** The scenarios that deploy, in the order in which they run. */
export const DEPLOYMENT: readonly Scenario[] = [
  { name: "idle", group: "single", run: idle },
  { name: "application", group: "single", run: application },
  { name: "build", group: "single", run: build },
  { name: "many", group: "single", run: many },
  { name: "health", group: "fresh", run: health },
  { name: "spread", group: "cluster", run: spread },
  { name: "failover", group: "cluster", run: failover },
  { name: "laptop", group: "remote", run: remoteUpdate },
];
