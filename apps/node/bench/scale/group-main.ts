// One process of simulated machines, controlled through its IPC channel.
import { monitorEventLoopDelay } from "node:perf_hooks";
import { pino } from "pino";
import { type Enrolled, enrollAll } from "./enroll.js";
import { type SimulatedMachine, startMachine } from "./machine.js";
import { BYSTANDER, type GroupOptions, type GroupRequest, type GroupStatus } from "./protocol.js";

/** Machines that boot at the same time. */
const CONCURRENCY = 4;

const machines = new Map<number, SimulatedMachine>();
const delay = monitorEventLoopDelay({ resolution: 100 });
let silenceMs = 0;
let joined: { readonly options: GroupOptions; readonly waiting: Enrolled[] } | undefined;

async function start(): Promise<void> {
  if (joined === undefined) throw new Error("the machines have not joined");
  const { options, waiting } = joined;
  const log = pino({ level: "warn" });
  const boot = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const machine = await startMachine(next, options, log);
      machines.set(next.index, machine);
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
  let [active, foreignUnits, ttlSeconds, followingStore] = [0, 0, 0, 0];
  for (const { id, view, presence } of machines.values()) {
    const own = view.scheduledOn(id);
    for (const name of own) if (view.states.get(name)?.get(id)?.value.active === "active") active++;
    foreignUnits = Math.max(foreignUnits, view.units.size - own.size);
    silenceMs = Math.max(silenceMs, presence.silentMs);
    ttlSeconds = Math.max(ttlSeconds, presence.ttlSeconds);
    if (!view.isPartial) followingStore++;
  }
  const bystanderBytes = machines.get(BYSTANDER)?.feed.received ?? 0;
  const stallMs = delay.max / 1e6;
  return { active, foreignUnits, bystanderBytes, silenceMs, stallMs, ttlSeconds, followingStore };
}

process.on("message", async (request: GroupRequest) => {
  if (request.type === "join")
    joined = { options: request.options, waiting: await enrollAll(request.options) };
  if (request.type === "start") await start();
  if (request.type === "kill") await Promise.all(request.indexes.map(kill));
  process.send?.(status());
});
// An exit, unlike a signal, writes the CPU profile.
process.on("SIGTERM", () => process.exit());
process.on("disconnect", () => process.exit());
