// A real store member and real presences, in virtual time.
import { abortable } from "@flotilla/internal";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { afterEach, beforeEach, vi } from "vitest";
import { MachinePresence } from "../../src/agent/presence/machine-presence.js";
import { registryKeys } from "../../src/state/keys.js";
import { overriding } from "../../src/store/observed-store.js";
import { ResizableLeases } from "../../src/store/resizable-leases.js";

export const keys = registryKeys("/flotilla/");
export const MACHINE = keys.machine("m");
export const log = pino({ level: "silent" });

const CALLS = ["get", "put", "txn", "leaseGrant", "leaseKeepAlive", "leaseRevoke"];
const delay = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

export let member: Awaited<ReturnType<typeof startStore>>;

/** Gives each test of the file virtual time and an empty store. */
export function useVirtualStore() {
  beforeEach(startWorld);
  afterEach(endWorld);
}

export async function startWorld() {
  vi.useFakeTimers();
  member = await settle(startStore({ listenClientUrls: [] }));
}

export async function endWorld() {
  await settle(member.stop());
  vi.useRealTimers();
}

/** Advances the clock until a promise has settled. */
export async function settle(work) {
  const done = vi.fn();
  work.then(done, done);
  while (done.mock.calls.length === 0) await vi.advanceTimersByTimeAsync(5);
  return work;
}

export const pass = (seconds) => vi.advanceTimersByTimeAsync(seconds * 1_000);
export const stored = (key) => member.local.get(key, { serializable: true });

/**
 * Connects a machine to the store. `link.delayMs` and `link.isLost` decide on each message. They get the
 * call's name, and "request" or "answer".
 */
export function connect() {
  const link = { delayMs: (_call) => 0, isLost: (_call, _direction) => false, heartbeats: 0 };
  async function travel(call, direction) {
    await delay(link.delayMs(call));
    if (link.isLost(call, direction)) throw new Error("lost");
  }
  async function send(target, call, args) {
    if (call === "leaseKeepAlive") link.heartbeats++;
    await travel(call, "request");
    return await target[call](...args).finally(() => travel(call, "answer"));
  }
  const remote =
    (target, call) =>
    (...args) => {
      const answer = send(target, call, args);
      const signal = args.at(-1)?.signal;
      // The caller may have given up by then.
      answer.catch(() => undefined);
      return signal === undefined ? answer : abortable(answer, signal);
    };

  const calls = Object.fromEntries(CALLS.map((call) => [call, remote(member.local, call)]));
  const leases = new ResizableLeases({
    store: overriding(member.local, calls),
    inspector: { leaseTimeToLive: remote(member, "leaseTimeToLive") },
    opsMax: () => 16,
  });
  return { link, leases };
}

/** Registers a machine. Its `link` also has what the machine sees of the cluster and of its host. */
export async function startMachine({
  maxSeconds = 48,
  locationId = "here",
  isAdaptive = true,
} = {}) {
  const { link, leases } = connect();
  Object.assign(link, { size: 3, machines: new Map(), loadPerCore: 0, registrations: 0 });
  link.isMarkedDown = false;
  const facts = { name: "m", ip: "127.0.0.1", api: "", version: "", directoryId: "m", bootId: "m" };
  const adaptive = {
    maxSeconds,
    leases,
    clusterSize: () => link.size,
    machines: () => link.machines,
    loadPerCore: () => link.loadPerCore,
  };
  const presence = new MachinePresence({
    store: leases.store,
    keys,
    record: { id: "m", ...facts, locationId, metadata: {}, schedulable: true },
    ttlSeconds: 3,
    adaptive: isAdaptive ? adaptive : undefined,
    isMarkedDown: () => link.isMarkedDown,
    log,
  });
  presence.onRegistered(() => link.registrations++);
  await settle(presence.start(new AbortController().signal));
  return { presence, link, store: leases.store };
}
