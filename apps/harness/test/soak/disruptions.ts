import { createReadStream } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { committed, LIMITS, settled } from "../updates/support.js";
import { changeAddress, fillDisk, memoryPeak, rebootWithoutQuorum } from "./faults.js";
import { MACHINE_TTL_SECONDS, type Shop, SLOWLY } from "./shop.js";

export interface Context {
  readonly shop: Shop;
  readonly random: () => number;
  readonly log: (text: string) => void;
  /** Runs before a reboot, which would erase the machine's leaks. */
  readonly checkLeaks: () => Promise<void>;
}

type Disruption = (context: Context) => Promise<void>;

/** Returns every disruption once, in a random order. Only the first round has the update. */
export function planRound(round: number, random: () => number): Disruption[] {
  const all = [
    killDaemon,
    killContainer,
    killDatabase,
    killMachine,
    partition,
    deploy,
    crashInDeploy,
    fillDisk,
    memoryPeak,
    changeAddress,
    rebootWithoutQuorum,
  ];
  return [...all, ...(round === 1 ? [update] : [])]
    .map((disruption) => ({ disruption, rank: random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ disruption }) => disruption);
}

function pick<T>(items: readonly T[], random: () => number): T {
  return items[Math.floor(random() * items.length)];
}

function pickVictim({ shop, random }: Context) {
  return pick(
    shop.cluster.machines.filter((machine) => machine !== shop.survivor),
    random,
  );
}

/** About half of the outages are long enough for a failover. */
function pickOutageSeconds({ random }: Context): number {
  return Math.ceil(random() * 2.5 * MACHINE_TTL_SECONDS);
}

async function killDaemon(context: Context): Promise<void> {
  const machine = pickVictim(context);
  context.log(`kill flotillad on ${machine.name}`);
  // The kernel passes the launcher's SIGKILL on to the daemon.
  await machine.restartDaemon("SIGKILL");
}

function killContainer(context: Context): Promise<void> {
  return kill(
    context,
    `shop-${pick(["redis@1", "web@1", "web@2", "web@3"], context.random)}.service`,
  );
}

function killDatabase(context: Context): Promise<void> {
  return kill(context, "shop-db@1.service");
}

async function kill({ shop, log }: Context, unit: string): Promise<void> {
  const state = async () => (await shop.containers()).find(({ name }) => name === unit);
  const { machine, mainPid } = await waitFor(`${unit} to run`, async () => {
    const found = await state();
    return found.mainPid > 1 && found;
  });
  const host = shop.cluster.machines.find(({ id }) => id === machine);
  log(`kill ${unit} on ${host.name}`);
  expect(await host.exec("sh", "-c", `kill -KILL ${mainPid}`)).toMatchObject({ code: 0 });
  await waitFor(`${unit} to exit`, async () => (await state()).mainPid !== mainPid, SLOWLY);
}

async function killMachine(context: Context): Promise<void> {
  const [machine, seconds] = [pickVictim(context), pickOutageSeconds(context)];
  await context.checkLeaks();
  context.log(`power ${machine.name} off for ${seconds} s`);
  await machine.powerOff();
  await sleep(seconds * 1_000);
  await machine.powerOn();
  await machine.printed(/node is up/);
}

async function partition(context: Context): Promise<void> {
  const { host } = pick(context.shop.cluster.machines, context.random);
  const seconds = pickOutageSeconds(context);
  context.log(`partition ${host.name} for ${seconds} s`);
  await host.disconnect();
  await sleep(seconds * 1_000);
  await host.reconnect();
}

async function deploy({ shop, log }: Context): Promise<void> {
  const version = nextVersion(shop);
  log(`deploy version ${version}`);
  await shop.compose("up", "--build");
  await served(shop, version);
}

/** The interrupted `up` may fail. Repeating it must succeed. */
async function crashInDeploy(context: Context): Promise<void> {
  const { shop, random, log } = context;
  const [version, delayMs] = [nextVersion(shop), random() * 4_000];
  log(`deploy version ${version}, with a crash`);
  const hashes = async () => (await shop.containers()).map(({ hash }) => hash).join();
  const before = await hashes();
  const failure = shop.compose("up", "--build").then(() => undefined, String);
  await waitFor("the rollout to begin", async () => (await hashes()) !== before, SLOWLY);
  await sleep(delayMs);
  await killDaemon(context);
  if (await failure) {
    log(`repeat the deploy after ${await failure}`);
    await shop.recovered();
    await shop.compose("up", "--build");
  }
  await served(shop, version);
}

function nextVersion({ survivor: { env } }: Shop): string {
  env["VERSION"] = `${Number(env["VERSION"] ?? 1) + 1}`;
  return env["VERSION"];
}

async function served({ orders }: Shop, version: string): Promise<void> {
  const isServed = () => orders.acknowledged.at(-1).answer.startsWith(`200 committed ${version} `);
  await waitFor(`an answer from version ${version}`, isServed, SLOWLY);
}

async function update({ shop, log }: Context): Promise<void> {
  const { survivor, releases, cluster } = shop;
  const version = "1.0.0";
  log(`update Flotilla to ${version}`);
  await survivor.api.updates.trust(releases.key.publicKey.pem);
  await survivor.api.updates.publish(createReadStream(await releases.sign(version)));
  await survivor.api.updates.start({ version, ...LIMITS });
  expect((await settled(survivor, version)).update).toMatchObject({ phase: "done" });
  expect(cluster.machines.map(committed)).toEqual([version, version, version]);
}
