// Faults after which the machine returns.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import type { Dice } from "../../../src/process/dice.js";
import type { NetworkMachine } from "../../network/cluster.js";
import { run } from "../../run.js";
import { servicesWrite, settle } from "../invariants.js";
import type { Service } from "../model.js";
import { type Site, WAIT } from "../site.js";
import { backup, tryBackup } from "./backups.js";
import { pickRunning } from "./projects.js";
import { isMovable } from "./volumes.js";

const hasStandby = ({ kind }: Service) => kind === "standby";

/** Picks a service's machine, and moves the console off it. A fault may restart any service. */
export async function pickVictim(site: Site, dice: Dice, fits?: (service: Service) => boolean) {
  const service = await pickRunning(site, dice, fits);
  const machine = site.machine(service.machine);
  site.avoid(machine);
  site.name(...site.services);
  return { service, machine };
}

export async function seenDown(site: Site, { name }: NetworkMachine): Promise<void> {
  const isDown = async () => !(await site.api.machines()).some((one) => one.name === name);
  await waitFor(`${name} to count as down`, isDown, WAIT);
}

/** Waits until a service's standby is in a state, and returns the standby's machine. */
export async function standbyIs(site: Site, { volumes }: Service, state: string) {
  const check = async () => {
    const { standby } = await site.copyOf(volumes[0]);
    expect(standby).toMatchObject({ state });
    return site.machine(standby.machineName);
  };
  return waitFor(`the standby of ${volumes[0].name} to be ${state}`, check, WAIT);
}

/** Waits until the services of a machine that have a standby write elsewhere. */
async function failedOver(site: Site, machine: NetworkMachine): Promise<void> {
  await seenDown(site, machine);
  await servicesWrite(site, site.running.filter(hasStandby));
}

async function standbysAreCurrent(site: Site): Promise<void> {
  for (const service of site.running.filter(hasStandby)) await standbyIs(site, service, "current");
}

/** Starts a move from or to a machine, and returns once it is under way. The move may fail. */
async function startMove(site: Site, dice: Dice, machine: NetworkMachine) {
  const { volumes, machine: from } = dice.pick(site.running.filter(isMovable));
  const target = from === machine.name ? site.console : machine;
  let isOver = false;
  const ended = site.run(`flotilla volume move ${volumes[0].name} ${target.name}`).finally(() => {
    isOver = true;
  });
  const hasBegun = async () => isOver || (await site.copyOf(volumes[0])).state === "moving";
  await waitFor("the move to begin", hasBegun, { ...WAIT, intervalMs: 20 });
  return { ended };
}

/** A machine reboots at once, perhaps during a move, or stays off until its standbys have taken over. */
export async function powerLoss(site: Site, dice: Dice): Promise<void> {
  const staysOff = dice.chance(0.3);
  const { machine } = await pickVictim(site, dice, staysOff ? hasStandby : undefined);
  if (staysOff) await standbysAreCurrent(site);
  const move = !staysOff && dice.chance(0.6) ? await startMove(site, dice, machine) : undefined;
  await site.powerOff(machine);
  if (staysOff) await failedOver(site, machine);
  await site.powerOn(machine);
  await move?.ended;
}

export async function blackout(site: Site): Promise<void> {
  site.name(...site.services);
  await Promise.all(site.machines.map((machine) => site.powerOff(machine)));
  await Promise.all(site.machines.map((machine) => site.powerOn(machine)));
}

export async function partition(site: Site, dice: Dice): Promise<void> {
  const { machine } = await pickVictim(site, dice);
  await standbysAreCurrent(site);
  const move = dice.chance(0.4) ? await startMove(site, dice, machine) : undefined;
  site.note(`${machine.name} is partitioned`);
  await machine.host.disconnect();
  await (move === undefined ? failedOver(site, machine) : seenDown(site, machine));
  site.note(`the partition of ${machine.name} ends`);
  await machine.host.reconnect();
  await move?.ended;
}

/** A disk is full during a move or a backup, either of which may fail. */
export async function fullDisk(site: Site, dice: Dice): Promise<void> {
  const { machine } = await pickVictim(site, dice);
  const filler = join(machine.data, "filler");
  site.note(`the disk of ${machine.name} fills up`);
  // fallocate keeps what it has allocated when it runs out of space.
  expect((await run("fallocate", ["-l", "10G", filler])).stderr).toContain("No space left");
  const failed = dice.chance(0.3) && site.lastBackup ? await tryBackup(site) : undefined;
  if (failed === undefined) await (await startMove(site, dice, machine)).ended;
  site.note(`the disk of ${machine.name} has space again`);
  rmSync(filler);
  if (!failed?.length) return;
  await settle(site);
  await backup(site);
}

/** A primary fails while its standby lags, so that only an operator can fail over. */
export async function promote(site: Site, dice: Dice): Promise<void> {
  const { service, machine } = await pickVictim(site, dice, hasStandby);
  const standby = await standbyIs(site, service, "current");
  site.avoid(machine, standby);
  site.note(`${standby.name} is partitioned until the standby of ${service.name} lags`);
  await standby.host.disconnect();
  const lags = async () => {
    const { lagMs, maxLossMs } = (await site.copyOf(service.volumes[0])).standby;
    return lagMs > maxLossMs;
  };
  await waitFor("the standby to lag", lags, WAIT);
  await site.powerOff(machine);
  await standby.host.reconnect();
  await standbyIs(site, service, "waiting");
  await servicesWrite(site, [service]);
  await site.powerOn(machine);
}
