import { totalmem } from "node:os";
import { setImmediate as nextTurn } from "node:timers/promises";
import { readText } from "@flotilla/client/internal";
import type { CpuCounters } from "@flotilla/container";
import type { Supervisor } from "@flotilla/supervisor";
import { lacksMemoryController } from "../../../cgroup-controllers.js";
import type { FeatureContext } from "../../feature.js";
import { readProc } from "./read-proc.js";

/** Gives the counters of the named containers of one machine. */
export const USAGE_ROUTE = "POST /flotilla/v1/local/docker-socket/usage";

/** The counters of one container and of its machine at one time. */
export interface Usage {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly cpuNs: number;
  readonly cpuCounters?: CpuCounters | undefined;
  /** The time of all processors since the boot, including their idle time. */
  readonly systemNs: number;
  readonly cpus: number;
  /** Without the page cache that the kernel would reclaim first. */
  readonly memoryBytes: number;
  readonly machineBytes: number;
  readonly ignoresMemoryLimit?: boolean;
  readonly tasks: number;
  /** The 16 columns of /proc/net/dev, by interface. */
  readonly interfaces: Readonly<Record<string, readonly number[]>>;
}

type Usages = Readonly<Record<string, Usage | undefined>>;

/** /proc counts time in hundredths of a second on every architecture. */
const TICK_NS = 10_000_000;
/** The containers that are read in one turn of the event loop. */
const BATCH = 16;
const PERIOD_MS = 1_000;
/** Requests for a sample that arrive within this time share one call to a machine. */
const SOON_MS = 10;
/** Beszel waits 2.1 s for an answer. */
const PEER_MS = 2_000;

/** Reads the counters of this machine's running containers. */
export async function readUsage(
  machineId: string,
  supervisor: Supervisor,
  units: readonly string[],
): Promise<Usages> {
  const usages: [string, Usage][] = [];
  const ignoresMemoryLimit = await lacksMemoryController(machineId);
  let machine = machineCounters();
  for (const [index, unit] of units.entries()) {
    if (index % BATCH === BATCH - 1) machine = await nextTurn().then(machineCounters);
    const status = await supervisor.status(unit).catch(() => undefined);
    if (!status?.mainPid) continue;
    const { cpuUsec = 0, cpuCounters, memoryBytes = 0, tasks = 0, mainPid, address } = status;
    const interfaces = address === undefined ? {} : interfacesOf(mainPid);
    const counters = { cpuNs: cpuUsec * 1_000, cpuCounters, memoryBytes, tasks, interfaces };
    usages.push([unit, { ...machine, ...counters, ignoresMemoryLimit }]);
  }
  return Object.fromEntries(usages);
}

function machineCounters(): Pick<Usage, "at" | "systemNs" | "cpus" | "machineBytes"> {
  const [all = "", ...each] = readProc("/proc/stat").match(/^cpu.*/gm) ?? [];
  // The time of guests, which follows the first eight, is part of the user time.
  const ticks = all.split(/ +/).slice(1, 9);
  const systemNs = ticks.reduce((sum, one) => sum + Number(one), 0) * TICK_NS;
  return { at: Date.now(), systemNs, cpus: each.length, machineBytes: totalmem() };
}

function interfacesOf(pid: number): Usage["interfaces"] {
  const lines = [...readProc(`/proc/${pid}/net/dev`).matchAll(/^ *(\S+): *(\d.*)$/gm)];
  return Object.fromEntries(
    lines
      .filter(([, name]) => name !== "lo")
      .map(([, name, columns = ""]) => [name, columns.split(/ +/).map(Number)]),
  );
}

/** Samples containers in batches, so that all streams together cost one call to each machine a second. */
export class UsageSampler {
  readonly #options: Pick<FeatureContext, "peers" | "machineId">;
  readonly #supervisor: Supervisor;
  /** By time and machine. */
  readonly #batches = new Map<string, { units: Set<string>; result: Promise<Usages> }>();

  constructor(options: Pick<FeatureContext, "peers" | "machineId">, supervisor: Supervisor) {
    this.#options = options;
    this.#supervisor = supervisor;
  }

  /** Resolves to undefined if the container does not run. Rejects if its machine does not answer. */
  now(machine: string, unit: string): Promise<Usage | undefined> {
    return this.#sample(machine, unit, 0, SOON_MS);
  }

  /** Like {@link now}, about a second after the previous sample. */
  next(machine: string, unit: string): Promise<Usage | undefined> {
    return this.#sample(machine, unit, PERIOD_MS / 2, PERIOD_MS);
  }

  async #sample(machine: string, unit: string, afterMs: number, stepMs: number) {
    const now = performance.now();
    const due = (Math.floor((now + afterMs) / stepMs) + 1) * stepMs;
    const key = `${due} ${machine}`;
    const batch = this.#batches.getOrInsertComputed(key, () => {
      const units = new Set<string>();
      const result = new Promise((resolve) => setTimeout(resolve, due - now)).then(() => {
        this.#batches.delete(key);
        return this.#read(machine, [...units]);
      });
      return { units, result };
    });
    batch.units.add(unit);
    return (await batch.result)[unit];
  }

  async #read(machine: string, units: readonly string[]): Promise<Usages> {
    const { peers, machineId } = this.#options;
    if (machine === machineId) return readUsage(machineId, this.#supervisor, units);
    const request = { route: USAGE_ROUTE, body: units, timeoutMs: PEER_MS } as const;
    const signal = AbortSignal.timeout(2 * PEER_MS);
    return JSON.parse(await readText(await peers.open(machine, { ...request, signal }))) as Usages;
  }
}
