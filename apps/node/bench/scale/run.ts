import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { KeyValue } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { freePorts, waitFor } from "@flotilla/test-support";
import { certificateIn, createCertificate } from "./certificate.js";
import { hasLeader, submitUnits, verifyUnits, watchDeaths } from "./cluster-records.js";
import { machineIdOf } from "./machine.js";
import { ask, Processes, usageOf } from "./processes.js";
import type { GroupOptions, GroupStatus } from "./protocol.js";

/** The size and shape of one run. */
export interface RunOptions extends Pick<GroupOptions, "ttlSeconds" | "path"> {
  /** The path of etcd. Without it, the store is embedded. */
  readonly etcd: string | undefined;
  readonly machines: number;
  readonly units: number;
  readonly processes: number;
  readonly idleSeconds: number;
  /** Ends the run as failed. */
  readonly signal: AbortSignal;
  readonly report: (measurement: string, result: string) => void;
}

const POLL_MS = 500;
/** Every tenth machine is lost. */
const LOST_EVERY = 10;

/** Runs all phases against one store. Rejects if a live machine is declared dead. */
export async function run(options: RunOptions): Promise<void> {
  const ports = await freePorts(2);
  const [port = 0] = ports;
  const processes = new Processes(options.path);
  createCertificate(options.path);
  const { cert, key } = certificateIn(options.path);
  const tls = { caFile: cert, certFile: cert, keyFile: key, serverName: "localhost" };
  const store = connect({ endpoints: [`https://127.0.0.1:${port}`], tls, timeoutMs: 60_000 });
  const ending = new AbortController();
  try {
    const etcd = options.etcd === undefined ? [] : [await processes.etcd(options.etcd, port)];
    const manager = [await processes.manager(ports, etcd.length === 0, options.ttlSeconds)];
    const groups = Array.from({ length: options.processes }, (_, i) => processes.group(i));
    const trial = new Trial(options, store, { manager, etcd, machines: groups }, ending.signal);
    await Promise.race([trial.run(ports), processes.failed, rejection(options.signal)]);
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

  async run(ports: readonly number[]): Promise<void> {
    await waitFor("the manager to lead", () => this.#signal.aborted || hasLeader(this.#store));
    const deaths = watchDeaths(this.#store, this.#signal, (id) => {
      if (!this.#lost.has(id)) throw new Error(`the live machine ${id} was declared dead`);
      this.#dead.add(id);
    });
    await Promise.race([this.#phases(ports), deaths.then(() => rejection(this.#signal))]);
  }

  async #phases(ports: readonly number[]): Promise<void> {
    const { units, idleSeconds, ttlSeconds, report } = this.#options;
    await this.#timed("Register the machines", () => this.#boot(ports));
    const registered = await this.#bystanderBytes();
    await this.#timed("Submit, place and start the units", async () => {
      await submitUnits(this.#store, units);
      await this.#converge();
    });
    await this.#verify();
    const started = await this.#bystanderBytes();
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
    // Its lease may have expired since the machines were last listed.
    if (silence >= ttlSeconds) throw new Error("a live machine was silent for a whole TTL");
    report("Live machines declared dead", "0");
  }

  async #bystanderBytes(): Promise<number> {
    return Math.max(...(await this.#statuses()).map((status) => status.bystanderBytes));
  }

  async #boot([port, api]: readonly number[]): Promise<void> {
    const { ttlSeconds, path, etcd } = this.#options;
    const addresses = { address: `127.0.0.1:${port}`, managerApi: `http://127.0.0.1:${api}` };
    const common = { ttlSeconds, path, isWorker: etcd === undefined, ...addresses };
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
