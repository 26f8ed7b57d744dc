// Measures a large cluster: three real managers, and simulated machines that run the real agent.

import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isOneOf, messageOf } from "@flotilla/internal";
import { run } from "./run.js";

const STORES = ["embedded", "etcd"] as const;

const LEFT_OUT = `Each simulated worker joins, and has its own certificate, TLS connections, lease, feed and view.
Left out: the supervisor and unit processes, container networks, the workers' own APIs and network latency.
Units are written to the store directly. "managers" is the sum of three real daemons; etcd has one member.`;

function count(name: string, fallback: number, least = 1): number {
  const text = process.env[name];
  return text === undefined ? fallback : whole(name, text, least);
}

function whole(name: string, text: string, least: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least) return value;
  return refuse(`${name} must be a whole number of at least ${least}, not "${text}"`);
}

function choices<T extends string>(name: string, known: readonly T[]): T[] {
  const chosen = (process.env[name] ?? known.join()).split(",");
  if (chosen.every((one) => isOneOf(one, known))) return chosen as T[];
  return refuse(`${name} must be ${known.join(" or ")}, not "${chosen}"`);
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

const machines = count("MACHINES", 1_000, 3);
const size = {
  machines,
  lost: Math.min(count("LOST", Math.ceil(machines / 100)), machines - 2),
  units: count("UNITS", 5 * machines),
  processes: count("PROCESSES", 2),
  idleSeconds: count("IDLE_SECONDS", 24),
};
const limitSeconds = count("LIMIT_SECONDS", 1_800);
const stores = choices("STORES", STORES);
const ttlSeconds = process.env["TTL"] === undefined ? undefined : count("TTL", 0, 2);
const etcd = process.env["ETCD"] ?? "etcd";

/** Returns whether the run passed. */
async function measure(store: (typeof STORES)[number]): Promise<boolean> {
  const name = store === "etcd" ? `etcd ${etcdVersion()}` : store;
  console.log(`\n${name}: ${size.machines} machines, ${size.units} units`);
  const path = await mkdtemp(join(tmpdir(), "flotilla-scale-"));
  const limit = new AbortController();
  const late = new Error(`the run took more than LIMIT_SECONDS=${limitSeconds}`);
  const timer = setTimeout(() => limit.abort(late), limitSeconds * 1_000);
  const signal = AbortSignal.any([limit.signal, interrupted.signal]);
  const report = (what: string, result: string): void =>
    console.log(`  ${what.padEnd(41)}${result}`);
  try {
    const program = store === "etcd" ? etcd : undefined;
    await run({ ...size, etcd: program, ttlSeconds, path, signal, report });
    await rm(path, { recursive: true, force: true });
    return true;
  } catch (error) {
    console.log(`  FAILED: ${messageOf(error)}; the logs are in ${path}`);
    return false;
  } finally {
    clearTimeout(timer);
  }
}

function etcdVersion(): string {
  const { stdout } = spawnSync(etcd, ["--version"], { encoding: "utf8" });
  const version = /^etcd Version: (\S+)/.exec(stdout ?? "")?.[1];
  return version ?? refuse(`cannot run ${etcd}: install etcd-server, or set ETCD= to its path`);
}

const interrupted = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) {
  process.on(name, () => interrupted.abort(new Error("interrupted")));
}
console.log(LEFT_OUT);
for (const store of stores) {
  if (interrupted.signal.aborted || !(await measure(store))) process.exitCode = 1;
}
