import { appendFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@flotilla/kv/client";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { EtcdCluster } from "../cluster/etcd-cluster.js";
import { ETCD } from "../cluster/executables.js";
import { FlotillaCluster, type Member } from "../cluster/flotilla-cluster.js";
import { EngineKiller } from "./engine-killer.js";
import type { Moment } from "./store-proxy.js";

export interface EngineSoakOptions {
  readonly directory: string;
  /**
   * Kills only around this write of the engine, where 1 is its election. Default: each write in
   * turn.
   */
  readonly step?: number;
  /** The duration of the final store outage. It must be longer than the machines' leases. */
  readonly awayMs: number;
  /** The machines' lease TTL. Default: 3 seconds times `PATIENCE`. */
  readonly ttlSeconds?: number;
  /** 60 by default. */
  readonly units?: number;
  readonly onStep?: (what: string) => void;
}

/** The results of a soak. */
export interface EngineAudit {
  /** How often a machine was killed around a write of its engine. */
  readonly kills: number;
  /** Units that were started while already running. */
  readonly twice: readonly string[];
  /** Units that were disturbed during the store outage. */
  readonly disturbed: readonly string[];
  /** The total number of unit starts. */
  readonly starts: number;
}

/**
 * The indexes of the machines that accept units in each phase. A newly elected engine carries out
 * each transition.
 */
const OPEN = { "units come": [0, 1], "units move": [2, 3], "units go": [] } as const;

/**
 * Tests engine failover with four machines and a store of three members. Repeatedly, a newly
 * elected engine has to place, move or remove all units, and its machine is killed just before or
 * just after a store write: first its election, then its second write, and so on, until none of the
 * three phases has writes left. After each kill, every unit must run. Finally the store is stopped
 * for a while.
 *
 * Each unit holds a file lock while it runs, so a second copy detects and records the overlap.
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
  await using killer = await EngineKiller.before(store.endpoints, 4);
  await using cluster = await FlotillaCluster.start({
    directory,
    members: 4,
    store: killer.stores,
    flags: [`--machine-ttl=${ttlSeconds}`],
  });
  await using admin = connect({ endpoints: store.endpoints });
  const machines = await Promise.all(cluster.members.map((member) => member.machineId()));
  const names = Array.from({ length: units }, (_, i) => `unit-${i}.service`);
  await startAll(cluster.other(), names, locks);

  /**
   * Waits until every unit runs on one of these machines, or until none runs if the list is empty.
   */
  const settled = (open: readonly number[]): Promise<unknown> =>
    waitFor(
      open.length > 0 ? "every unit to run where it may" : "every unit to be gone",
      async () => {
        const { api } = cluster.other();
        const alive = cluster.members.filter(({ running }) => running);
        // A dead machine's unit states remain until its lease expires.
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
  /**
   * Has a new engine carry out one phase. Returns false if the phase needed fewer than `step`
   * writes.
   */
  const survives = async (plan: keyof typeof OPEN, step: number, moment: Moment) => {
    const open: readonly number[] = OPEN[plan];
    const lower = killer.aim(cluster.members, { step, moment });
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
  // Long enough for an engine that wrongly considers a machine dead to move its units.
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

/** Launches the units. They run only on machines with the metadata `open=yes`. */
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

/** Sets which machines accept units, in a single write. */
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
    // The member that is asked may be about to be killed.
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
