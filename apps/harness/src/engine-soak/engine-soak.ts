import { appendFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv/client";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { EtcdCluster } from "../cluster/etcd-cluster.js";
import { ETCD } from "../cluster/executables.js";
import { FlotillaCluster, type Member } from "../cluster/flotilla-cluster.js";
import { Assassin } from "./assassin.js";
import type { Moment } from "./store-proxy.js";

export interface EngineSoakOptions {
  readonly directory: string;
  /** The only write around which the engine's machine dies, 1 being its election; by default each, up to the last. */
  readonly step?: number;
  /** How long the store is away in the end, milliseconds; more than the machines' leases. */
  readonly awayMs: number;
  /** The machines' leases, seconds; flotillad's own default by default. */
  readonly ttlSeconds?: number;
  /** 60 by default. */
  readonly units?: number;
  readonly onStep?: (what: string) => void;
}

/** What became of the units. */
export interface EngineAudit {
  /** How often a machine was killed around a write of its engine. */
  readonly kills: number;
  /** Units that were started while they ran already. */
  readonly twice: readonly string[];
  /** Units that were not left alone while the store was away. */
  readonly disturbed: readonly string[];
  /** Starts of all units together. */
  readonly starts: number;
}

/** Machines that take units, by their places; an engine that was just elected takes them from each to the next. */
const OPEN = { "units come": [0, 1], "units move": [2, 3], "units go": [] } as const;

/**
 * Four machines on a store of three members. Again and again an engine is elected and has all units to bring
 * somewhere, to move or to take away, and its machine dies: just before or just after the store takes its
 * first write, which is that it leads, then its second, and so on, until there is none left in any of the
 * three. At last the store is away. After each death every unit must run. A unit holds a lock while it runs, which
 * the kernel gives to one process at a time: a second one tells of itself.
 */
export async function engineSoak(options: EngineSoakOptions): Promise<EngineAudit> {
  const { directory, step: only, awayMs, units = 60, onStep = () => undefined } = options;
  const ttlSeconds = options.ttlSeconds ?? 3 * PATIENCE;
  const locks = join(directory, "locks");
  mkdirSync(locks, { recursive: true });
  await using store = await EtcdCluster.start({
    directory: join(directory, "store"),
    members: 3,
    command: [process.execPath, ETCD],
  });
  await using assassin = await Assassin.before(store.endpoints, 4);
  await using cluster = await FlotillaCluster.start({
    directory,
    members: 4,
    store: assassin.stores,
    flags: [`--machine-ttl=${ttlSeconds}`],
  });
  await using admin = connect({ endpoints: store.endpoints });
  const machines = await Promise.all(cluster.members.map((member) => member.machineId()));
  const names = Array.from({ length: units }, (_, i) => `unit-${i}.service`);
  await startAll(cluster.other(), names, locks);

  /** Waits until every unit runs on one of these machines, or none runs where there are none. */
  const settled = (open: readonly number[]): Promise<unknown> =>
    waitFor(
      open.length > 0 ? "every unit to run where it may" : "every unit to be gone",
      async () => {
        const { api } = cluster.other();
        const alive = cluster.members.filter(({ running }) => running);
        // What a machine told goes with it, a while after its death.
        if ((await api.machines()).length !== alive.length) return false;
        const states = await api.states();
        const count = open.length > 0 ? names.length : 0;
        const places = open.map((i) => machines[i]);
        return (
          states.length === count &&
          states.every(({ machine, sub }) => sub === "running" && places.includes(machine))
        );
      },
      { timeoutMs: 60_000 * PATIENCE },
    );

  let kills = 0;
  /** Has a new engine carry one of them out; false when it was done before that step. */
  const survives = async (plan: keyof typeof OPEN, step: number, moment: Moment) => {
    const open: readonly number[] = OPEN[plan];
    const lower = assassin.aim(cluster.members, { step, moment });
    await admin.delete("/flotilla/engine");
    await openTo(cluster, machines, open);
    await settled(open);
    const killed = lower();
    if (killed === undefined) return false;
    kills++;
    await killed.kill();
    onStep(`${plan}: ${killed.name} died ${moment} write ${step}; all is as wanted`);
    killed.start();
    await killed.ready();
    return true;
  };
  for (let step = only ?? 1, more = true; more; step++) {
    more = false;
    for (const moment of ["before", "after"] as const) {
      for (const plan of ["units come", "units move", "units go"] as const) {
        more = (await survives(plan, step, moment)) || more;
      }
    }
    if (only !== undefined) break;
  }

  const all = [0, 1, 2, 3];
  await openTo(cluster, machines, all);
  await settled(all);
  const before = await processesOf(cluster);
  await Promise.all(store.members.map(({ process }) => process.kill()));
  await sleep(awayMs);
  await Promise.all(store.members.map((_, i) => store.restart(i)));
  await Promise.all(cluster.members.map((member) => member.ready()));
  // Long enough for an engine that takes a machine for dead to have moved its units.
  await sleep((ttlSeconds + 3) * 1_000);
  await settled(all);
  onStep(`the store was away for ${awayMs / 1_000} s`);
  const after = await processesOf(cluster);
  return {
    kills,
    twice: readdirSync(locks).filter((file) => file.endsWith(".twice")),
    disturbed: names.filter((name) => before.get(name) !== after.get(name)),
    starts: startsOf(locks),
  };
}

/** Units that want to run, on machines that are open to them. */
async function startAll({ api }: Member, names: readonly string[], locks: string): Promise<void> {
  const put = async (name: string): Promise<unknown> => {
    const lock = join(locks, name);
    appendFileSync(lock, "");
    const script = `exec 9>>${lock}; flock -n 9 || { echo %m >> ${lock}.twice; exit 1; }; echo %m >&9; exec sleep 100000`;
    const content = `[Service]\nExecStart=/bin/sh -c '${script}'\nRestart=on-failure\n[X-Fleet]\nMachineMetadata=open=yes\n`;
    return api.put(name, { content, desired: "launched" });
  };
  await Promise.all(names.map((name) => waitFor(`${name} to be taken`, () => put(name))));
}

/** Says in one write which machines take units. */
async function openTo(
  cluster: FlotillaCluster,
  machines: readonly string[],
  open: readonly number[],
): Promise<void> {
  const changes = machines.map((id, i) => {
    const path = `/${id}/metadata/open`;
    return { op: "replace", path, value: open.includes(i) ? "yes" : "no" };
  });
  const body = JSON.stringify(changes);
  await waitFor("the machines' metadata to be changed", async () => {
    // Whoever is asked may be about to die.
    const request = { method: "PATCH", body };
    return (await cluster.other().fetch("/fleet/v1/machines", request)).status === 204;
  });
}

async function processesOf(cluster: FlotillaCluster): Promise<Map<string, number>> {
  const states = await cluster.other().api.states();
  return new Map(states.map(({ name, mainPid }) => [name, mainPid]));
}

/** How often units were started; each writes a line into its lock. */
function startsOf(locks: string): number {
  const files = readdirSync(locks).filter((file) => !file.endsWith(".twice"));
  return files.flatMap((file) => readFileSync(join(locks, file), "utf8").match(/\n/g) ?? []).length;
}
