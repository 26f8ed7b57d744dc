// One process of simulated machines, controlled through its IPC channel.
import { monitorEventLoopDelay } from "node:perf_hooks";
import { pino } from "pino";
import { loadConfig } from "../../src/config/load-config.js";
import { clientOptions } from "./certificate.js";
import { type SimulatedMachine, startMachine } from "./machine.js";
import {
  BYSTANDER,
  type GroupOptions,
  type GroupRequest,
  type GroupStatus,
  requestSecondsFor,
} from "./protocol.js";

/** Machines that boot at the same time. */
const CONCURRENCY = 8;

const machines = new Map<number, SimulatedMachine>();
const delay = monitorEventLoopDelay({ resolution: 100 });
let silenceMs = 0;

async function start(options: GroupOptions): Promise<void> {
  const flags = {
    ...clientOptions(options.path, options.address),
    "machine-ttl": String(options.ttlSeconds),
    "store-request-timeout": String(requestSecondsFor(options.ttlSeconds)),
  };
  const config = loadConfig({ flags, environment: {} });
  const context = { ...options, config, log: pino({ level: "warn" }) };
  const waiting = [...options.indexes];
  const boot = async (): Promise<void> => {
    for (let index = waiting.pop(); index !== undefined; index = waiting.pop()) {
      const machine = await startMachine(index, context);
      machines.set(index, machine);
      let answeredAt = performance.now();
      machine.presence.onBeat(() => {
        silenceMs = Math.max(silenceMs, performance.now() - answeredAt);
        answeredAt = performance.now() - machine.presence.silentMs;
      });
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
  let [active, foreignUnits] = [0, 0];
  for (const { id, view, presence } of machines.values()) {
    const own = view.scheduledOn(id);
    for (const name of own) if (view.states.get(name)?.get(id)?.value.active === "active") active++;
    foreignUnits = Math.max(foreignUnits, view.units.size - own.size);
    silenceMs = Math.max(silenceMs, presence.silentMs);
  }
  const bystanderBytes = machines.get(BYSTANDER)?.feed.received ?? 0;
  const stallMs = delay.max / 1e6;
  return { active, foreignUnits, bystanderBytes, silenceMs, stallMs };
}

process.on("message", async (request: GroupRequest) => {
  if (request.type === "start") await start(request.options);
  if (request.type === "kill") await Promise.all(request.indexes.map(kill));
  process.send?.(status());
});
// An exit, unlike a signal, writes the CPU profile.
process.on("SIGTERM", () => process.exit());
process.on("disconnect", () => process.exit());
