// Measures a large cluster: one real manager, and simulated machines that run the real agent.

import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { anySignal, messageOf } from "@flotilla/internal";
import { run } from "./run.js";

/** The default --machine-ttl with each store, in seconds. */
const TTL_SECONDS = { embedded: 3, etcd: 10 };
/** Simulated machines share the host's CPUs, so many of them cannot keep the default heartbeat rate. */
const LARGE = { machines: 100, ttlSeconds: 30 };

const LEFT_OUT = `Each machine has its own connection, lease, feed from the manager, and view.
Left out: the supervisor and unit processes, container networks, the machines' own APIs, the feed's TLS, member records and
per-machine authorization, store replication (one member) and network latency. Units are written to the
store directly. "manager" is one real flotillad with all controllers and, if embedded, the store.`;

function count(name: string, fallback: number, least = 1): number {
  const text = process.env[name];
  return text === undefined ? fallback : whole(name, text, least);
}

function whole(name: string, text: string, least: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least) return value;
  return refuse(`${name} must be a whole number of at least ${least}, not "${text}"`);
}

function choices<T extends string>(name: string, fallback: string, known: Record<T, unknown>): T[] {
  const chosen = (process.env[name] ?? fallback).split(",");
  if (chosen.every((one) => Object.hasOwn(known, one))) return chosen as T[];
  return refuse(`${name} must be ${Object.keys(known).join(" or ")}, not "${chosen}"`);
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

const size = {
  machines: count("MACHINES", 1_000, 3),
  units: count("UNITS", 50_000),
  processes: count("PROCESSES", 2),
  idleSeconds: count("IDLE_SECONDS", 5),
};
const limitSeconds = count("LIMIT_SECONDS", 900);
const stores = choices("STORES", "embedded,etcd", TTL_SECONDS);
const ttls = process.env["TTL"]?.split(",").map((text) => whole("TTL", text, 2));
const etcd = process.env["ETCD"] ?? "etcd";

/** Returns whether the run passed. */
async function measure(store: keyof typeof TTL_SECONDS, ttlSeconds: number): Promise<boolean> {
  const name = store === "etcd" ? `etcd ${etcdVersion()}` : store;
  console.log(`\n${name}: ${size.machines} machines, ${size.units} units, TTL ${ttlSeconds} s`);
  const path = await mkdtemp(join(tmpdir(), "flotilla-scale-"));
  const limit = new AbortController();
  const late = new Error(`the run took more than LIMIT_SECONDS=${limitSeconds}`);
  const timer = setTimeout(() => limit.abort(late), limitSeconds * 1_000);
  const signal = anySignal([limit.signal, interrupted.signal]);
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
  const usual = size.machines > LARGE.machines ? LARGE.ttlSeconds : TTL_SECONDS[store];
  const tried = ttls?.toSorted((a, b) => a - b) ?? [usual];
  let held: number | undefined;
  for (const ttl of tried) {
    if (held === undefined && !interrupted.signal.aborted && (await measure(store, ttl)))
      held = ttl;
  }
  if (held === undefined) process.exitCode = 1;
  else console.log(`  Smallest TTL that held, of ${tried.join(", ")}: ${held} s`);
}
