import { randomUUID } from "node:crypto";
import type { VolumeInfo } from "@flotilla/client";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { type Settings, writeSettings } from "./project.js";
import type { Site } from "./site.js";

/** A site with the deployed project. */
export interface Shop extends Site {
  settings: Settings;
}

/** Planned work, as an operator does it. */
export interface Operation {
  readonly name: string;
  /** It runs in every cell, and not only in the main one. */
  readonly isCrossed?: boolean;
  /** No long connection is open during it. */
  readonly isQuiet?: boolean;
  /** In a cluster, the database must have a standby first. */
  readonly needsStandby?: boolean;
  /** Runs before the traffic begins. */
  prepare?(shop: Shop): Promise<unknown>;
  run(shop: Shop): Promise<unknown>;
}

const SLOWLY = { intervalMs: 2_000, timeoutMs: 120_000 * PATIENCE };

/** A round runs them in this order. */
export const OPERATIONS: readonly Operation[] = [
  { name: "quiet-update", isCrossed: true, isQuiet: true, run: updateApplication },
  { name: "update", isCrossed: true, run: updateApplication },
  { name: "restart", run: ({ cli }) => cli("compose", "restart", "web") },
  { name: "rollback", prepare: updateApplication, run: rollBack },
  { name: "secret", run: changeSecret },
  { name: "route", run: (shop) => deploy(shop, { hasSecondRoute: true }) },
  { name: "standby", run: addStandby },
  { name: "db-restart", needsStandby: true, run: ({ cli }) => cli("compose", "restart", "db") },
  { name: "db-update", needsStandby: true, run: (shop) => deploy(shop, { databaseTag: 2 }) },
  { name: "move", needsStandby: true, run: moveEachVolume },
  { name: "reboot", needsStandby: true, run: rebootEachServer },
];

/** Changes the project's files, and runs `up` with these further arguments. */
export async function deploy(
  shop: Shop,
  change: Partial<Settings>,
  ...args: string[]
): Promise<void> {
  shop.settings = { ...shop.settings, ...change };
  writeSettings(shop.project, shop.settings);
  await shop.cli("compose", "up", "-d", "--wait", ...args);
}

async function addStandby(shop: Shop): Promise<void> {
  await deploy(shop, { hasStandby: true });
  await untilProtected(shop);
}

function updateApplication(shop: Shop): Promise<void> {
  return deploy(shop, { version: shop.settings.version + 1 }, "--build");
}

async function rollBack(shop: Shop): Promise<void> {
  await shop.cli("compose", "rollback");
  shop.settings = { ...shop.settings, version: shop.settings.version - 1 };
  writeSettings(shop.project, shop.settings);
}

function changeSecret(shop: Shop): Promise<void> {
  // Docker does not notice that a secret's file has changed.
  const force = shop.side.engine === "docker" ? ["--force-recreate", "--no-deps", "web"] : [];
  return deploy(shop, { secret: randomUUID() }, ...force);
}

async function moveEachVolume(shop: Shop): Promise<void> {
  for (const volume of await volumesOf(shop)) await moveToNextServer(shop, volume);
  await untilProtected(shop);
}

async function rebootEachServer(shop: Shop): Promise<void> {
  for (const server of shop.servers) {
    const { name } = server.host;
    // A drain moves only the volumes that have a standby.
    for (const volume of await volumesOf(shop)) {
      if (volume.machineName === name && !volume.standby) await moveToNextServer(shop, volume);
    }
    await shop.cli("machine", "drain", name);
    await server.reboot();
    const uncordon = (): Promise<string> => server.run("flotilla", "machine", "uncordon", name);
    await waitFor(`${name} to return`, uncordon, SLOWLY);
    await untilProtected(shop);
  }
}

async function moveToNextServer({ servers, cli }: Site, volume: VolumeInfo): Promise<void> {
  const index = servers.findIndex(({ host }) => host.name === volume.machineName);
  const next = servers[(index + 1) % servers.length]!;
  await cli("volume", "move", volume.name, next.host.name);
}

/** Returns the copies that are in use. */
async function volumesOf({ cli }: Site): Promise<VolumeInfo[]> {
  const volumes: VolumeInfo[] = JSON.parse(await cli("volume", "ls", "-o", "json"));
  return volumes.filter(({ state }) => state === "ready");
}

/** Waits until the database's standby is current. */
export async function untilProtected(site: Site): Promise<void> {
  const isProtected = async (): Promise<boolean> =>
    (await volumesOf(site)).some(({ standby }) => standby?.state === "current");
  await waitFor("a current standby", isProtected, SLOWLY);
}
