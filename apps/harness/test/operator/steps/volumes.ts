// Moves, drains and snapshots.
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import type { Dice } from "../../../src/process/dice.js";
import { readCopy, settle } from "../invariants.js";
import type { Copy, Row, Service, Volume } from "../model.js";
import { type Site, WAIT } from "../site.js";
import { ensureUp, pickRunning } from "./projects.js";

export const isMovable = ({ kind }: Service): boolean => kind !== "host";

export async function move(site: Site, dice: Dice): Promise<void> {
  const service = await pickRunning(site, dice, isMovable);
  const target = dice.pick(site.machines.filter(({ name }) => name !== service.machine));
  site.name(service);
  await site.ok(`flotilla volume move ${dice.pick(service.volumes).name} ${target.name}`);
  await settle(site);
  expect(service.machine, `the machine of ${service.name}`).toBe(target.name);
}

/** Only services with a standby leave a machine that is drained. */
export async function drain(site: Site, dice: Dice): Promise<void> {
  const { machine } = await pickRunning(site, dice, ({ kind }) => kind === "standby");
  const there = site.running.filter((service) => service.machine === machine);
  const leaving = there.filter(({ kind }) => kind === "standby");
  site.name(...site.services.filter((one) => one.kind === "standby" && one.machine === machine));
  const { code } = await site.run(`flotilla machine drain ${machine}`);
  expect(code, "the status of drain").toBe(leaving.length === there.length ? 0 : 1);
  await waitFor(
    "the standby volumes to leave",
    () => leaving.every((one) => one.machine !== machine),
    WAIT,
  );
  await site.ok(`flotilla machine uncordon ${machine}`);
}

/** Runs a command that copies volumes, and returns its result with what each copy must hold. */
export async function capture<T>(volumes: readonly Volume[], command: () => Promise<T>) {
  const before = volumes.map(({ rows }) => [...rows]);
  const result = await command();
  const endedAt = Date.now();
  const copies = new Map<Volume, Copy>(
    volumes.map((one, i) => [one, { rows: before[i], endedAt }]),
  );
  return { result, copies };
}

/** A restore keeps the data that it replaces. */
export async function expectOrphan(site: Site, volume: Volume, rows: readonly Row[]) {
  if (rows.length === 0) return;
  const isKept = async () => {
    for (const copy of await site.api.volumes.list()) {
      if (copy.name !== volume.name || copy.state !== "orphaned") continue;
      const content = await readCopy(site, copy);
      if (rows.every(({ text }) => content.includes(text))) return true;
    }
  };
  await waitFor(`an orphaned copy of ${volume.name} with the replaced rows`, isKept, WAIT);
}

export async function snapshot(site: Site, dice: Dice): Promise<void> {
  const hasSnapshots = ({ kind }: Service) => kind === "snapshots" || kind === "standby";
  const { volumes, machine } = await pickRunning(site, dice, hasSnapshots);
  const command = `flotilla volume snapshot create ${dice.pick(volumes).name}`;
  const { result, copies } = await capture(volumes, () => site.ok(command));
  site.snapshots.push({ id: result.trim(), machine, copies });
}

export async function restoreSnapshot(site: Site, dice: Dice): Promise<void> {
  if (site.snapshots.length === 0) {
    await snapshot(site, dice);
    await settle(site);
  }
  const { id, machine, copies } = dice.pick(site.snapshots);
  const [{ name, service }] = copies.keys();
  site.name(service);
  await ensureUp(site, service.project);
  if (service.machine !== machine) {
    await site.ok(`flotilla volume move ${name} ${machine}`);
    await settle(site);
  }
  const since = Date.now();
  await site.ok(`flotilla volume snapshot restore ${id}`);
  for (const [volume, copy] of copies)
    await expectOrphan(site, volume, volume.replace(since, copy));
}

/** Deletes a volume's orphaned copies, which must not affect the one in effect. */
export async function removeOrphans(site: Site, dice: Dice): Promise<void> {
  const copies = await site.api.volumes.list();
  const orphan = dice.pick(
    copies.filter(({ state, machineUp }) => state === "orphaned" && machineUp),
  );
  if (orphan === undefined) return;
  await site.ok(
    `flotilla volume rm --orphaned --force --machine ${orphan.machineName} ${orphan.name}`,
  );
}
