// Backups and restores.
import { expect } from "vitest";
import type { Dice } from "../../../src/process/dice.js";
import { settle } from "../invariants.js";
import { isRestorable, type Volume } from "../model.js";
import type { Site } from "../site.js";
import { ensureUp } from "./projects.js";
import { capture, expectOrphan } from "./volumes.js";

/** Runs a backup, and takes each part that is reported as good at its word. Returns the other parts. */
export async function tryBackup(site: Site): Promise<string[]> {
  if ((await site.api.backups.status()).settings === undefined) {
    const never = "--schedule 2099-01-01 --verify-schedule never --keep last=100";
    await site.ok(`flotilla backup configure ${site.repository} --password-file password ${never}`);
  }
  site.name(
    ...site.services.filter(({ kind }) => !["snapshots", "standby", "dump"].includes(kind)),
  );
  const since = Date.now();
  const { result, copies } = await capture(site.volumes, () => site.run("flotilla backup run"));
  const { items } = await site.api.backups.status();
  const isGood = (item) => item.error === undefined && item.lastBackupAt >= since;
  const saved = site.volumes.filter(({ name }) => items.some((i) => i.name === name && isGood(i)));
  for (const volume of saved) {
    volume.backup = { ...copies.get(volume), wasDown: !site.running.includes(volume.service) };
  }
  const versions = new Map(site.services.map((service) => [service, service.version]));
  const directories = new Map(site.projects.map((project) => [project, project.directory]));
  const whole = { versions, directories, volumes: new Set(saved) };
  site.lastBackup = result.code === 0 ? whole : undefined;
  const missing = site.running
    .flatMap(({ volumes }) => volumes)
    .filter((one) => !saved.includes(one));
  const failed = missing.map(({ name }) => name);
  if (result.code === 0) expect(failed, "what a good backup lacks").toEqual([]);
  return result.code === 0 || failed.length > 0 ? failed : ["cluster"];
}

/** The newest dump must have all rows from before its backup. A service that was down has none. */
async function checkDump(site: Site, { name, backup }: Volume): Promise<void> {
  if (backup === undefined || backup.wasDown) return;
  const dump = await site.ok(`flotilla backup dump ${name}`);
  const missing = backup.rows.filter(({ text }) => !dump.includes(text));
  expect(missing.length, `the rows that the good dump of ${name} lacks`).toBe(0);
}

export async function backup(site: Site): Promise<void> {
  expect(await tryBackup(site), "the failed parts of the backup").toEqual([]);
}

/** The first command of the dump's pipeline fails once. */
export async function backupWithFailingDump(site: Site): Promise<void> {
  const service = site.services.find(({ kind }) => kind === "dump");
  await ensureUp(site, service.project);
  await site.ok(`flotilla exec ${service.unit} touch /broken`);
  await tryBackup(site);
  await checkDump(site, service.volumes[0]);
  await site.ok(`flotilla exec ${service.unit} rm /broken`);
  // Otherwise the cluster would try again during a later step.
  await settle(site);
  await backup(site);
}

/** Runs a restore of these volumes. */
async function restoreInPlace(site: Site, what: string, volumes: readonly Volume[]) {
  site.name(...volumes.map(({ service }) => service));
  const since = Date.now();
  await site.ok(`flotilla backup restore ${what}`);
  const replaced = volumes.map((volume) => volume.replace(since, volume.backup));
  for (const [i, volume] of volumes.entries()) {
    const { kind } = volume.service;
    if (kind !== "host" && kind !== "in place") await expectOrphan(site, volume, replaced[i]);
  }
}

async function ensureBackup(site: Site, volumes: readonly Volume[]): Promise<void> {
  await ensureUp(site, volumes[0].service.project);
  if (volumes.every((volume) => volume.backup)) return;
  await backup(site);
  await settle(site);
}

export async function restore(site: Site, dice: Dice): Promise<void> {
  const volume = dice.pick(site.volumes.filter(({ service }) => !service.isOptional));
  await ensureBackup(site, [volume]);
  if (isRestorable(volume)) await restoreInPlace(site, volume.name, [volume]);
  else await checkDump(site, volume);
}

export async function restoreProject(site: Site, dice: Dice): Promise<void> {
  const { name, services } = dice.pick(site.projects);
  await ensureBackup(
    site,
    services.flatMap(({ isOptional, volumes }) => (isOptional ? [] : volumes)),
  );
  const volumes = services.flatMap((service) => service.volumes).filter(isRestorable);
  // The project may have dumps, and optional services that the last backup lacks.
  const accept = "--accept not-restored --accept older-backup";
  await restoreInPlace(site, `--project ${name} ${accept}`, volumes);
}
