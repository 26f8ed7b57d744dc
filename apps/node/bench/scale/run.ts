import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { KeyValue } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { freePorts, waitFor } from "@flotilla/test-support";
import { hasLeader, submitUnits, verifyUnits, watchDeaths } from "./cluster-records.js";
import { machineIdOf } from "./machine.js";
import { ask, Processes, usageOf } from "./processes.js";
import type { GroupOptions, GroupStatus } from "./protocol.js";

/** The size and shape of one run. */
export interface RunOptions extends Pick<GroupOptions, "views" | "ttlSeconds" | "path"> {
  readonly isEmbedded: boolean;
  readonly machines: number;
  readonly units: number;
  readonly processes: number;
  readonly idleSeconds: number;
  /** Ends the run as failed. */
  readonly signal: AbortSignal;
  readonly report: (measurement: string, result: string) => void;
}

const POLL_MS = 250;
/** Every tenth machine is lost. */
const LOST_EVERY = 10;

/** Runs all phases against one store. Rejects if a live machine is declared dead. */
export async function run(options: RunOptions): Promise<void> {
  const [port = 0] = await freePorts(1);
  const processes = new Processes(options.path);
  const store = connect({ endpoints: [`http://127.0.0.1:${port}`], timeoutMs: 60_000 });
  const ending = new AbortController();
  try {
    const etcd = options.isEmbedded ? [] : [await processes.etcd(port)];
    const manager = [await processes.manager(port, options.isEmbedded, options.ttlSeconds)];
    const groups = Array.from({ length: options.processes }, (_, i) => processes.group(i));
    const trial = new Trial(options, store, { manager, etcd, machines: groups }, ending.signal);
    await Promise.race([trial.run(port), processes.failed, rejection(options.signal)]);
  } finally {
    ending.abort();
    await store.close();
    await processes.stop();
  }
}

type Roles = Readonly<Record<"manager" | "etcd" | "machines", readonly ChildProcess[]>>;

class Trial {
  readonly #options: RunOptions;
  readonly #store: KeyValue;
  readonly #roles: Roles;
  readonly #signal: AbortSignal;
  readonly #indexes: readonly number[];
  readonly #lost = new Set<string>();
  readonly #dead = new Set<string>();

  constructor(options: RunOptions, store: KeyValue, roles: Roles, signal: AbortSignal) {
    this.#options = options;
    this.#store = store;
    this.#roles = roles;
    this.#signal = signal;
    this.#indexes = Array.from({ length: options.machines }, (_, index) => index);
  }

  async run(port: number): Promise<void> {
    await waitFor("the manager to lead", () => this.#signal.aborted || hasLeader(this.#store));
    const deaths = watchDeaths(this.#store, this.#signal, (id) => {
      if (!this.#lost.has(id)) throw new Error(`the live machine ${id} was declared dead`);
      this.#dead.add(id);
    });
    await Promise.race([this.#phases(port), deaths.then(() => rejection(this.#signal))]);
  }

  async #phases(port: number): Promise<void> {
    const { units, idleSeconds, ttlSeconds, report } = this.#options;
    await this.#timed("Register the machines", () => this.#boot(port));
    await this.#timed("Submit, place and start the units", async () => {
      await submitUnits(this.#store, units);
      await this.#converge();
    });
    await this.#verify();
    const idle = await this.#measure(() => this.#sleep(idleSeconds * 1_000));
    const load = idle.cpu.map(
      ([role, cpu]) => `${role} ${Math.round((100 * cpu) / idle.seconds)}%`,
    );
    report("Idle load, of one core", load.join(", "));
    const memory = this.#usage().map(([role, used]) => `${role} ${megabytes(used.memoryBytes)}`);
    report("Resident memory", memory.join(", "));
    await this.#timed("Lose 10% of the machines: leases expire", () => this.#lose());
    await this.#timed("  then their units run elsewhere", () => this.#converge());
    await this.#verify();
    // A heartbeat that the recovery delayed shows only when its lease expires.
    await this.#sleep(ttlSeconds * 1_000);
    const stallMs = Math.max(...(await this.#statuses()).map((status) => status.stallMs));
    report("Longest stall of a simulator process", `${(stallMs / 1_000).toFixed(1)} s`);
    report("Live machines declared dead", "0");
  }

  async #boot(port: number): Promise<void> {
    const { views, ttlSeconds, path, isEmbedded: isWorker } = this.#options;
    const common = { views, ttlSeconds, path, isWorker, address: `127.0.0.1:${port}` };
    const { machines: groups } = this.#roles;
    const size = Math.ceil(this.#indexes.length / groups.length);
    const started = groups.map((group, i) => {
      const indexes = this.#indexes.slice(i * size, (i + 1) * size);
      return ask(group, { type: "start", options: { ...common, indexes } });
    });
    await Promise.all(started);
  }

  async #lose(): Promise<void> {
    const indexes = this.#indexes.filter((index) => index % LOST_EVERY === 0);
    for (const index of indexes) this.#lost.add(machineIdOf(index));
    await Promise.all(this.#roles.machines.map((group) => ask(group, { type: "kill", indexes })));
    while (this.#dead.size < this.#lost.size) await this.#sleep(POLL_MS);
  }

  async #converge(): Promise<void> {
    const { units } = this.#options;
    await this.#until((all) => all.reduce((sum, { active }) => sum + active, 0) >= units);
  }

  /** Checks the result in the store, and waits until every view has it. */
  async #verify(): Promise<void> {
    const live = new Set(this.#indexes.map(machineIdOf).filter((id) => !this.#lost.has(id)));
    const newest = await verifyUnits(this.#store, this.#options.units, live);
    await this.#until((all) => all.every(({ revision }) => revision >= newest));
  }

  async #until(isMet: (statuses: readonly GroupStatus[]) => boolean): Promise<void> {
    while (!isMet(await this.#statuses())) await this.#sleep(POLL_MS);
  }

  #statuses(): Promise<GroupStatus[]> {
    return Promise.all(this.#roles.machines.map((group) => ask(group, { type: "status" })));
  }

  async #timed(measurement: string, work: () => Promise<void>): Promise<void> {
    const { seconds, cpu } = await this.#measure(work);
    const times = cpu.map(([role, used]) => `${role} ${used.toFixed(1)} s`);
    this.#options.report(measurement, `${seconds.toFixed(1)} s (CPU: ${times.join(", ")})`);
  }

  async #measure(work: () => Promise<void>): Promise<{ seconds: number; cpu: [string, number][] }> {
    const [before, start] = [this.#usage(), performance.now()];
    await work();
    return {
      seconds: (performance.now() - start) / 1_000,
      cpu: this.#usage().map(([role, now], i) => [role, now.cpuSeconds - before[i]![1].cpuSeconds]),
    };
  }

  #usage(): [string, ReturnType<typeof usageOf>][] {
    const present = Object.entries(this.#roles).filter(([, children]) => children.length > 0);
    return present.map(([role, children]) => [role, usageOf(children)]);
  }

  #sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#signal });
  }
}

function rejection(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason);
    else signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });
}

function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6).toLocaleString("en")} MB`;
}
