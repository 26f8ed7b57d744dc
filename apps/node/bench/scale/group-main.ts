// One process of simulated machines, controlled through its IPC channel.
import { monitorEventLoopDelay } from "node:perf_hooks";
import { pino } from "pino";
import { loadConfig } from "../../src/config/load-config.js";
import { connectStore, type SimulatedMachine, startMachine, startReplica } from "./machine.js";
import type { GroupOptions, GroupRequest, GroupStatus } from "./protocol.js";

/** Machines that boot at the same time. */
const CONCURRENCY = 4;

const machines = new Map<number, SimulatedMachine>();
const delay = monitorEventLoopDelay({ resolution: 100 });

async function start(options: GroupOptions): Promise<void> {
  const flags = { store: `etcd://${options.address}`, "machine-ttl": String(options.ttlSeconds) };
  const config = loadConfig({ flags, environment: {} });
  const context = { ...options, config, log: pino({ level: "warn" }) };
  const shared =
    options.views === "shared" ? startReplica(connectStore(context).keyValue, context) : undefined;
  const waiting = [...options.indexes];
  const boot = async (): Promise<void> => {
    for (let index = waiting.pop(); index !== undefined; index = waiting.pop()) {
      machines.set(index, await startMachine(index, context, shared));
    }
  };
  delay.enable();
  await Promise.all(Array.from({ length: CONCURRENCY }, boot));
}

async function kill(index: number): Promise<void> {
  const machine = machines.get(index);
  machines.delete(index);
  await machine?.kill();
}

function status(): GroupStatus {
  let active = 0;
  let revision = Number.MAX_SAFE_INTEGER;
  for (const { id, view, units } of machines.values()) {
    revision = Math.min(revision, view.revision);
    for (const { name } of units.supervisor.list()) {
      if (view.states.get(name)?.get(id)?.value.active === "active") active++;
    }
  }
  return { active, revision, stallMs: delay.max / 1e6 };
}

process.on("message", async (request: GroupRequest) => {
  if (request.type === "start") await start(request.options);
  if (request.type === "kill") await Promise.all(request.indexes.map(kill));
  process.send?.(status());
});
// An exit, unlike a signal, writes the CPU profile.
process.on("SIGTERM", () => process.exit());
process.on("disconnect", () => process.exit());
