// The globals through which a program could see real time, real randomness or the real process.
import { setMaxListeners } from "node:events";
import type { Event } from "./clock.js";
import { type Process, ProcessExit, type Slot } from "./host.js";

class Timer {
  readonly #owner: Process;
  readonly #ms: number;
  readonly #run: () => void;
  readonly #repeats: boolean;
  #event: Event | undefined;

  constructor(owner: Process, ms: number, run: () => void, repeats = false) {
    this.#owner = owner;
    this.#ms = ms;
    this.#run = run;
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    this.close();
    this.#event = this.#owner.after(this.#ms, () => {
      if (this.#repeats) this.refresh();
      this.#run();
    });
    return this;
  }

  close(): void {
    if (this.#event) this.#event.run = undefined;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

/** As in Node, a delay that is out of range becomes 1 ms. */
const delayOf = (ms: number) => (ms >= 1 && ms < 2 ** 31 ? ms : 1);

/** The signals that `AbortSignal.any` has derived from each one. */
const dependants = new WeakMap<AbortSignal, Set<AbortController>>();

/** Node's own holds its sources weakly, so its behaviour depends on the garbage collector. */
function anySignal(signals: AbortSignal[]): AbortSignal {
  const aborted = signals.find((signal) => signal.aborted);
  if (aborted) return AbortSignal.abort(aborted.reason);
  const controller = new AbortController();
  for (const signal of signals) {
    if (!dependants.has(signal)) {
      dependants.set(signal, new Set());
      setMaxListeners(0, signal);
      signal.addEventListener("abort", () => {
        for (const one of dependants.get(signal)) one.abort(signal.reason);
      });
    }
    dependants.get(signal).add(controller);
  }
  return controller.signal;
}

function processOf(slot: Slot) {
  const uptimeMs = () => slot.process.host.kernel.clock.now - slot.process.host.bootedAt;
  const root = () => 0;
  const simulated = {
    platform: "linux",
    arch: "x64",
    execPath: "/usr/bin/node",
    argv: [],
    ppid: 1,
    version: process.version,
    versions: process.versions,
    nextTick: process.nextTick,
    getuid: root,
    geteuid: root,
    getgid: root,
    getgroups: () => [0],
    umask: () => 0o022,
    cwd: () => slot.process.cwd,
    hrtime: { bigint: () => BigInt(Math.round(uptimeMs() * 1e6)) },
    uptime: () => (slot.process.host.kernel.clock.now - slot.process.startedAt) / 1_000,
    memoryUsage: Object.assign(() => ({ rss: 0, heapUsed: 0 }), { rss: () => 0 }),
    cpuUsage: () => ({ user: 0, system: 0 }),
    exit(code = 0) {
      slot.process.end(code);
      throw new ProcessExit();
    },
  };
  for (const name of ["on", "once", "off", "removeListener"]) {
    simulated[name] = (...args) => slot.process[name](...args) && simulated;
  }
  for (const name of ["pid", "env", "stdin", "stdout", "stderr"]) {
    Object.defineProperty(simulated, name, { get: () => slot.process[name], enumerable: true });
  }
  return simulated;
}

export function globalsOf(slot: Slot) {
  const kernel = () => slot.process.host.kernel;
  const clear = (timer?: Timer) => timer?.close();
  const now = () => slot.process.host.wall;

  function SimulatedDate(...args) {
    return args.length === 0 ? new Date(now()) : new Date(...args);
  }
  Object.assign(SimulatedDate, {
    now,
    parse: Date.parse,
    UTC: Date.UTC,
    prototype: Date.prototype,
  });

  function timeoutSignal(ms: number): AbortSignal {
    const controller = new AbortController();
    const reason = { name: "TimeoutError", message: "The operation was aborted due to timeout" };
    slot.process.after(ms, () => controller.abort(Object.assign(new Error(), reason)));
    return controller.signal;
  }

  function randomUUID(): string {
    const hex = kernel().random.bytes(15).toString("hex");
    return hex.replace(/(.{8})(.{4})(.{3})(.{3})/, "$1-$2-4$3-8$4-");
  }

  const math = Object.getOwnPropertyNames(Math).map((name) => [name, Math[name]]);
  return {
    process: processOf(slot),
    Date: SimulatedDate,
    Math: { ...Object.fromEntries(math), random: () => kernel().random.next() },
    crypto: { randomUUID },
    AbortSignal: { any: anySignal, timeout: timeoutSignal, abort: (why) => AbortSignal.abort(why) },
    performance: {
      now: () => kernel().clock.now - slot.process.startedAt,
      get timeOrigin() {
        return now() - this.now();
      },
      eventLoopUtilization: () => ({ idle: 0, active: 0, utilization: 0 }),
    },
    setTimeout: (run, ms, ...args) => new Timer(slot.process, delayOf(ms), () => run(...args)),
    setInterval: (run, ms) => new Timer(slot.process, delayOf(ms), run, true),
    setImmediate: (run, ...args) => new Timer(slot.process, 0, () => run(...args)),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
    fetch: () => Promise.reject(kernel().unsupported("fetch")),
  };
}
