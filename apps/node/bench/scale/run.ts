import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { KeyValue } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { freePorts, waitFor } from "@flotilla/test-support";
import { createCertificate } from "./certificate.js";
import { hasLeader, submitUnits, verifyUnits, watchDeaths } from "./cluster-records.js";
import { startManagers } from "./managers.js";
import { ask, Processes, usageOf } from "./processes.js";
import { type GroupOptions, type GroupStatus, machineIdOf } from "./protocol.js";

/** The size and shape of one run. */
export interface RunOptions extends Pick<GroupOptions, "ttlSeconds" | "path"> {
  /** The path of etcd. Without it, the store is embedded. */
  readonly etcd: string | undefined;
  readonly machines: number;
  readonly units: number;
  /** The number of machines that fail in the end. */
  readonly lost: number;
  readonly processes: number;
  readonly idleSeconds: number;
  /** Ends the run as failed. */
  readonly signal: AbortSignal;
  readonly report: (measurement: string, result: string) => void;
}

const POLL_MS = 500;

/** Runs all phases against one store. Rejects if a live machine is declared dead. */
export async function run(options: RunOptions): Promise<void> {
  const processes = new Processes(options.path);
  const ending = new AbortController();
  try {
    const phases = setUpAndRun(options, processes, ending.signal);
    await Promise.race([phases, processes.failed, rejection(options.signal)]);
  } finally {
    ending.abort();
    await processes.stop();
  }
}

async function setUpAndRun(
  options: RunOptions,
  processes: Processes,
  signal: AbortSignal,
): Promise<void> {
  const { path, ttlSeconds } = options;
  const [etcdPort = 0, unusedPort = 0] = await freePorts(2);
  createCertificate(path);
  const etcd = options.etcd === undefined ? [] : [await processes.etcd(options.etcd, etcdPort)];
  const etcdAddress = etcd.length === 0 ? undefined : `127.0.0.1:${etcdPort}`;
  const managers = await startManagers(processes, { path, etcdAddress, ttlSeconds });
  signal.throwIfAborted();

  const store = connect({ ...managers.store, timeoutMs: 60_000 });
  signal.addEventListener("abort", () => void store.close());
  const machines = Array.from({ length: options.processes }, (_, i) => processes.group(i));
  const trial = new Trial(options, store, { managers: managers.children, etcd, machines }, signal);
  await trial.run({ path, etcdAddress, ttlSeconds, unusedPort, token: managers.token });
}

type CommonOptions = Omit<GroupOptions, "indexes">;
type Roles = Readonly<Record<"managers" | "etcd" | "machines", readonly ChildProcess[]>>;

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

  async run(common: CommonOptions): Promise<void> {
    await waitFor("the manager to lead", () => this.#signal.aborted || hasLeader(this.#store));
    const deaths = watchDeaths(this.#store, this.#signal, (id) => {
      if (!this.#lost.has(id)) throw new Error(`the live machine ${id} was declared dead`);
      this.#dead.add(id);
    });
    await Promise.race([this.#phases(common), deaths.then(() => rejection(this.#signal))]);
  }

  async #phases(common: CommonOptions): Promise<void> {
    const { units, lost, report } = this.#options;
    const empty = usageOf(this.#roles.managers);
    await this.#timed("Join the machines", () => this.#join(common));
    await this.#timed("Register the machines", async () => {
      await Promise.all(this.#roles.machines.map((group) => ask(group, { type: "start" })));
    });
    const registered = await this.#bystanderBytes();
    await this.#timed("Submit, place and start the units", async () => {
      await submitUnits(this.#store, units);
      await this.#converge();
    });
    await this.#verify();
    const started = await this.#bystanderBytes();
    await this.#idle(empty.memoryBytes);
    await this.#timed(`Lose ${lost} machines: leases expire`, () => this.#lose());
    await this.#timed("  then their units run elsewhere", () => this.#converge());
    await this.#verify();
    const perUnit = (started - registered) / units;
    const perMachine = ((await this.#bystanderBytes()) - started) / this.#lost.size;
    report(
      "Bytes sent to a worker without units",
      `${perUnit.toFixed(2)} for each started unit, ${perMachine.toFixed(0)} for each lost machine`,
    );
    const statuses = await this.#statuses();
    const [stall, silence] = (["stallMs", "silenceMs"] as const).map(
      (key) => Math.max(...statuses.map((status) => status[key])) / 1_000,
    ) as [number, number];
    report("Longest stall of a simulator process", `${stall.toFixed(1)} s`);
    report("Longest time without a heartbeat", `${silence.toFixed(1)} s`);
    const ttlSeconds = Math.max(...statuses.map((status) => status.ttlSeconds));
    report("TTL", `${ttlSeconds} s`);
    // Its lease may have expired since the machines were last listed.
    if (silence >= ttlSeconds) throw new Error("a live machine was silent for a whole TTL");
    report("Live machines declared dead", "0");
  }

  async #idle(emptyBytes: number): Promise<void> {
    const { machines, idleSeconds, report } = this.#options;
    const { cpu, seconds } = await this.#measure(() => this.#sleep(idleSeconds * 1_000));
    const load = cpu.map(([role, used]) => `${role} ${Math.round((100 * used) / seconds)}%`);
    report("Idle load, of one core", load.join(", "));

    const memory = this.#usage().map(([role, used]) => `${role} ${megabytes(used.memoryBytes)}`);
    report("Resident memory", memory.join(", "));

    const cpuMs = (1_000 * (new Map(cpu).get("managers") ?? 0)) / seconds / machines;
    const kilobytes = (usageOf(this.#roles.managers).memoryBytes - emptyBytes) / 1_000 / machines;
    report(
      "All managers, for each machine",
      `${cpuMs.toFixed(2)} CPU ms a second, ${kilobytes.toFixed(0)} kB`,
    );
  }

  async #bystanderBytes(): Promise<number> {
    return Math.max(...(await this.#statuses()).map((status) => status.bystanderBytes));
  }

  async #join(common: CommonOptions): Promise<void> {
    const { machines: groups } = this.#roles;
    const size = Math.ceil(this.#indexes.length / groups.length);
    for (const [i, group] of groups.entries()) {
      const indexes = this.#indexes.slice(i * size, (i + 1) * size);
      await ask(group, { type: "join", options: { ...common, indexes } });
    }
  }

  async #lose(): Promise<void> {
    const indexes = this.#indexes.slice(-this.#options.lost);
    for (const index of indexes) this.#lost.add(machineIdOf(index));
    await Promise.all(this.#roles.machines.map((group) => ask(group, { type: "kill", indexes })));
    while (this.#dead.size < this.#lost.size) await this.#sleep(POLL_MS);
  }

  /** Waits until all units are active. */
  async #converge(): Promise<void> {
    const { units } = this.#options;
    await this.#until((all) => all.reduce((sum, { active }) => sum + active, 0) >= units);
  }

  /** Checks the result in the store, and that no view has another machine's units. */
  async #verify(): Promise<void> {
    const live = new Set(this.#indexes.map(machineIdOf).filter((id) => !this.#lost.has(id)));
    await verifyUnits(this.#store, this.#options.units, live);
    await this.#until((all) => all.every(({ foreignUnits }) => foreignUnits === 0));
  }

  async #until(isMet: (statuses: readonly GroupStatus[]) => boolean): Promise<void> {
    while (!isMet(await this.#statuses())) await this.#sleep(POLL_MS);
  }

  async #statuses(): Promise<GroupStatus[]> {
    const all = await Promise.all(
      this.#roles.machines.map((group) => ask(group, { type: "status" })),
    );
    if (all.some(({ followingStore }) => followingStore > 0))
      throw new Error("a worker follows the whole store");
    return all;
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
