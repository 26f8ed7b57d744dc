// The daemons and the load share one cpu cgroup, as they share the processors of a small server.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { childOf } from "../../src/cluster/boot.js";
import { hasServers, loadBase } from "../compose/bases.js";
import { startNetworkCluster } from "../network/cluster.js";
import { canRunStandby, SLOWLY, settled } from "./support.js";

const LOAD = 50;
const LOAD_SECONDS = 60;
/** One sample may include a garbage collection or a transfer. This is a tenth of a core for all daemons. */
const CPU_ALLOWANCE_MS = 1_000;
const VOLUME = "shop_data";
/** The defaults, which the test cluster would replace with a long lease. */
const FLAGS = ["--machine-ttl=3", "--machine-ttl-max=48", "--ingress=false"];
const FILE = `name: shop
services:
  db:
    image: localhost/postgres
    command: postgres
    restart: always
    volumes: [data:/var/lib/postgresql/data]
volumes:
  data:
    x-flotilla: { standby: true }
`;

const read = (path) => readFileSync(path, "utf8");
const enter = (cgroup, pid) => writeFileSync(join(cgroup, "cgroup.procs"), String(pid));

function createCpuCgroup(): string {
  const root = existsSync("/sys/fs/cgroup/cpu/tasks") ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup";
  const cgroup = mkdtempSync(join(root, "flotilla-overload-"));
  onTestFinished(() =>
    waitFor("the cgroup to be empty", () => {
      rmdirSync(cgroup);
      return true;
    }),
  );
  return cgroup;
}

/** Runs busy loops, which end by themselves. */
async function runLoad(cgroup: string): Promise<void> {
  const loop = 'echo $$ >"$0/cgroup.procs" || exit 1; while :; do :; done';
  const exits = Array.from({ length: LOAD }, () =>
    once(spawn("timeout", [String(LOAD_SECONDS), "sh", "-c", loop, cgroup]), "exit"),
  );
  const timedOut = 124;
  expect((await Promise.all(exits)).map(([code]) => code)).toEqual(Array(LOAD).fill(timedOut));
}

/** Returns the CPU milliseconds that processes use in ten seconds. */
async function cpuMsOf(pids: number[]): Promise<number> {
  const total = () => {
    const stats = pids.map((pid) => read(`/proc/${pid}/stat`).split(") ")[1].split(" "));
    return stats.reduce((sum, fields) => sum + 10 * (Number(fields[11]) + Number(fields[12])), 0);
  };
  const before = total();
  await sleep(10_000);
  return total() - before;
}

it.runIf(canRunStandby && hasServers)(
  "kills no database beside a load of 50, and is idle within 30 s of its end",
  async () => {
    await using cluster = await startNetworkCluster({ flags: FLAGS });
    const file = join(cluster.root, "compose.yaml");
    const compose = (...args) => cluster.ok("compose", "-f", file, ...args);
    const query = (sql) => compose("exec", "db", "psql", "-U", "postgres", "-Atc", sql);
    const startTime = () => query("SELECT pg_postmaster_start_time()");
    writeFileSync(file, FILE);
    await loadBase(cluster, "postgres");
    await compose("up");
    await waitFor("PostgreSQL", startTime, SLOWLY);
    const { standby } = await settled(cluster, VOLUME);

    const pids = cluster.machines.map(({ daemon }) => childOf(daemon.pid));
    const idleMs = await cpuMsOf(pids);
    const started = await startTime();
    const logged = cluster.machines.map(({ daemon }) => daemon.output().length);

    const cgroup = createCpuCgroup();
    for (const pid of pids) enter(cgroup, pid);
    await runLoad(cgroup);
    await sleep(20_000);
    const afterMs = await cpuMsOf(pids);

    const logs = cluster.machines.map(({ daemon }, i) => daemon.output().slice(logged[i])).join("");
    const expired = logs.match(/lease expired/g)?.length ?? 0;
    console.log(`CPU ms in 10 s: ${idleMs} before, ${afterMs} after; expired leases: ${expired}`);
    expect(await startTime(), logs).toBe(started);
    expect((await settled(cluster, VOLUME)).standby.epoch).toBe(standby.epoch);
    expect(afterMs).toBeLessThan(2 * idleMs + CPU_ALLOWANCE_MS);
  },
  900_000,
);
