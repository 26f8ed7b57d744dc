// Measures a large cluster: one real manager, and simulated machines that run the real agent.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { messageOf } from "../../src/errors.js";
import { run } from "./run.js";

/** The default --machine-ttl with each store, in seconds. */
const TTL_SECONDS = { embedded: 3, etcd: 10 };
/** Simulated machines share the host's CPUs, so many of them cannot keep the default heartbeat rate. */
const LARGE = { machines: 100, ttlSeconds: 60 };

const LEFT_OUT = `Left out: the supervisor and unit processes, container networks, the machines' own APIs, TLS and
per-machine authorization, store replication (one member) and network latency. Units are written to the
store directly. "manager" is one real flotillad with all controllers and, if embedded, the store.`;
const VIEWS = {
  own: "Each machine has its own connection, lease, watch and view, as a real one does.",
  shared: `Each machine has its own connection and lease, but the machines of a process share one watch and view.
This leaves out the store's fan-out to every machine, and each machine's listing, decoding and memory.`,
};

function count(name: string, fallback: number, least = 1): number {
  const text = process.env[name];
  const value = text === undefined ? fallback : Number(text);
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
  machines: count("MACHINES", 1_000, 2),
  units: count("UNITS", 50_000),
  processes: count("PROCESSES", 2),
  idleSeconds: count("IDLE_SECONDS", 10),
};
const limitSeconds = count("LIMIT_SECONDS", 600);
const modes = choices("VIEWS", "shared", VIEWS);
const stores = choices("STORES", "embedded,etcd", TTL_SECONDS);

async function measure(views: keyof typeof VIEWS, store: keyof typeof TTL_SECONDS): Promise<void> {
  const usualTtl = size.machines > LARGE.machines ? LARGE.ttlSeconds : TTL_SECONDS[store];
  const ttlSeconds = count("TTL", usualTtl, 2);
  console.log(`\n${store}: ${size.machines} machines, ${size.units} units, TTL ${ttlSeconds} s`);
  if (ttlSeconds > TTL_SECONDS[store]) {
    console.log(
      `  The default TTL is ${TTL_SECONDS[store]} s. A longer one tolerates longer stalls.`,
    );
  }
  const path = await mkdtemp(join(tmpdir(), "flotilla-scale-"));
  const limit = new AbortController();
  const late = new Error(`the run took more than LIMIT_SECONDS=${limitSeconds}`);
  const timer = setTimeout(() => limit.abort(late), limitSeconds * 1_000);
  const signal = AbortSignal.any([limit.signal, interrupted.signal]);
  const report = (what: string, result: string): void =>
    console.log(`  ${what.padEnd(41)}${result}`);
  try {
    const isEmbedded = store === "embedded";
    await run({ ...size, views, isEmbedded, ttlSeconds, path, signal, report });
    await rm(path, { recursive: true, force: true });
  } catch (error) {
    console.log(`  FAILED: ${messageOf(error)}; the logs are in ${path}`);
    process.exitCode = 1;
  } finally {
    clearTimeout(timer);
  }
}

const interrupted = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) {
  process.on(name, () => interrupted.abort(new Error("interrupted")));
}
console.log(LEFT_OUT);
for (const views of modes) {
  console.log(`\nVIEWS=${views}: ${VIEWS[views]}`);
  for (const store of stores) if (!interrupted.signal.aborted) await measure(views, store);
}
