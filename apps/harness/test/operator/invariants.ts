// What must be true after every step.
import { join } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import type { NetworkMachine } from "../network/cluster.js";
import { broken } from "../simulation/promises/wording.js";
import { adviceFor, follow } from "./advice.js";
import type { Service, Volume } from "./model.js";
import { isInEffect, type Site, WAIT } from "./site.js";

/** The operator asks doctor this often, and acts once it has printed the same twice. */
const DOCTOR_INTERVAL_MS = 1_500;
/** The sparse file has 32 MiB. */
const SPARSE_BLOCKS_MAX = 2 ** 20 / 512;

/** Waits until the machines are healthy. As an init system would, it restarts daemons that exit. */
export async function machinesAreUp(site: Site): Promise<void> {
  const areUp = async () => {
    for (const machine of site.machines.filter(({ daemon }) => !daemon.running)) {
      site.note(`flotillad on ${machine.name} has exited, and is restarted`);
      machine.start();
    }
    for (const { api } of site.machines) {
      expect((await api.health()).status).toBe("ok");
      const seen = (await api.machines()).map(({ name }) => name);
      expect(seen).toEqual(expect.arrayContaining(site.machines.map(({ name }) => name)));
    }
    return true;
  };
  await waitFor("the machines", areUp, WAIT);
}

/** Waits until these services write in their versions, and runs doctor's commands for those that wait. */
export async function servicesWrite(site: Site, services = site.running): Promise<void> {
  const since = Date.now();
  const waiting = () =>
    services.filter((service) => {
      const writer = site.writers.of(service);
      return !(writer?.version === service.version && writer.wroteAt > since);
    });
  const followed = new Set<string>();
  let earlier = new Set<string>();
  let askedAt = since;
  async function nextAdvice() {
    if (waiting().length === 0) return "none";
    if (Date.now() > askedAt + DOCTOR_INTERVAL_MS) {
      const { findings } = await site.api.doctor();
      const all = waiting().map((service) => ({ service, commands: adviceFor(service, findings) }));
      const fresh = all.filter(
        ({ commands }) => commands.length > 0 && !followed.has(`${commands}`),
      );
      const repeated = fresh.find(({ commands }) => earlier.has(`${commands}`));
      if (repeated !== undefined) return repeated;
      [earlier, askedAt] = [new Set(fresh.map(({ commands }) => `${commands}`)), Date.now()];
    }
    throw new Error(
      broken(4, `these do not write in their versions: ${waiting().map(({ name }) => name)}`),
    );
  }
  for (;;) {
    const advice = await waitFor("the services, or a way out from doctor", nextAdvice, WAIT);
    if (advice === "none") return;
    followed.add(`${advice.commands}`);
    await follow(site, advice.service, advice.commands);
  }
}

/** Reads the rows of a copy from its machine's disk. */
export async function readCopy(site: Site, copy: VolumeInfo | undefined): Promise<string> {
  const machine = site.machine(copy?.machineName);
  if (machine === undefined) return "";
  const directory = copy.path ?? join(machine.data, "volumes", copy.name, copy.id);
  return (await machine.exec("cat", join(directory, "rows"))).stdout;
}

/** Reads a volume as its container sees it, or from the disk if the service is not deployed. */
async function read(site: Site, volume: Volume): Promise<string> {
  const { service, mount } = volume;
  if (service.version !== undefined) {
    return waitFor(
      `the rows of ${volume.name}`,
      () => site.writers.of(service).ask(`read ${mount}`),
      WAIT,
    );
  }
  if (service.kind !== "host") return readCopy(site, await site.copyOf(volume));
  return (await site.machine(service.machine)?.exec("cat", `${volume.name}/rows`))?.stdout ?? "";
}

/** No acknowledged row is gone, except within a standby's stated bound or by a command that said so. */
export async function checkRows(site: Site): Promise<void> {
  const readAt = Date.now();
  const contents = await Promise.all(site.volumes.map((volume) => read(site, volume)));
  const copies = (await site.api.volumes.list()).filter(isInEffect);
  const problems = site.volumes.flatMap((volume, i) => {
    const { standby, path } = copies.find(({ name }) => name === volume.name) ?? {};
    const { failovers = [], maxLossMs } = standby ?? {};
    const found = volume.check(contents[i], readAt, failovers);
    for (const { manual, lossMs } of failovers) {
      if (!manual && lossMs > maxLossMs) found.push(`${volume.name} lost ${lossMs} ms unasked`);
    }
    const { project, version } = volume.service;
    const expected = join(site.directory, project.directory, "data");
    if (version !== undefined && path !== undefined && path !== expected) {
      found.push(`${volume.name} is ${path}, but the project's ./data is ${expected}`);
    }
    return found;
  });
  const plain = site.running.find(({ key }) => key === "plain");
  const blocks =
    plain && (await waitFor("a size", () => site.writers.of(plain).ask("blocks"), WAIT));
  if (Number(blocks) > SPARSE_BLOCKS_MAX) problems.push(`a sparse file takes ${blocks} blocks`);
  if (problems.length > 0) throw new Error(broken(1, problems.join("\n")));
}

/** Waits until the cluster has recovered, and checks the rows. */
export async function settle(site: Site): Promise<void> {
  await machinesAreUp(site);
  await servicesWrite(site);
  const isStill = async () =>
    (await site.api.volumes.list()).every(({ state }) => state !== "moving");
  await waitFor("the end of all moves", isStill, WAIT);
  await checkRows(site);
}

/** What a command must leave alone, unless it names the service. */
interface Observation {
  /** When its container first connected. */
  readonly container: number | undefined;
  readonly unit: unknown;
  readonly copies: readonly string[];
  /** How often the machine of a standby volume has failed to renew its volume lease. */
  readonly missedRenewals: number;
}

export async function observe(site: Site): Promise<Map<Service, Observation>> {
  const [copies, units] = await Promise.all([site.api.volumes.list(), site.api.units()]);
  const stateOf = ({ unit, volumes, kind, machine }: Service) => ({
    unit: units.filter(({ name }) => name === unit).map(({ hash, desired }) => [hash, desired]),
    copies: copies
      .filter((copy) => isInEffect(copy) && volumes.some(({ name }) => name === copy.name))
      .map(({ name, id, machineName }) => `${name} ${id} on ${machineName}`),
    missedRenewals: kind === "standby" ? missedRenewalsOf(site.machine(machine)) : 0,
  });
  return new Map(
    site.services.map((service) => {
      const container = service.version === undefined ? undefined : site.writers.of(service).since;
      return [service, { container, ...stateOf(service) }];
    }),
  );
}

function missedRenewalsOf(machine: NetworkMachine | undefined): number {
  return machine?.daemon.output().match(/cannot renew the volume lease/g)?.length ?? 0;
}

/** A command changes only what it names. In particular, the other project is unchanged. */
export async function checkOthers(site: Site, earlier: Map<Service, Observation>): Promise<void> {
  for (const [service, now] of await observe(site)) {
    if (site.named.has(service)) continue;
    const before = earlier.get(service);
    const what = broken(7, `the step changed ${service.name}, which it did not name`);
    expect([now.unit, now.copies], what).toEqual([before.unit, before.copies]);
    // An overloaded machine that misses its volume lease kills these units, as the manual says.
    if (now.missedRenewals > before.missedRenewals) continue;
    expect(now.container, what).toBe(before.container);
  }
}
