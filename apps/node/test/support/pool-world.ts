import { parseCloudConfig } from "@flotilla/cloud";
import type { Provider, ProviderError, Server } from "@flotilla/cloud/providers";
import { type KeyValue, type StoreMember, startStore } from "@flotilla/kv";
import { pino } from "pino";
import { onTestFinished } from "vitest";
import { CONSTRAINTS, FEATURE_KINDS } from "../../src/daemon/features.js";
import { PoolReconciler } from "../../src/features/pools/controller/reconciler.js";
import type { Pool } from "../../src/features/pools/record-helpers.js";
import { parseJoinToken } from "../../src/pki/join-token.js";
import { registryKeys } from "../../src/state/keys.js";
import { decodeJoinToken, joinTokenKey } from "../../src/state/membership/member-table.js";
import { ClusterPlanner } from "../../src/state/placement/cluster-planner.js";
import { encodeRecord, type Records } from "../../src/state/records.js";
import { UnitModels } from "../../src/state/units/unit-models.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";
import { deleteOp, putOp, unitHash } from "../../src/state/writes/registry.js";

export const MINUTE = 60_000;
export const keys = registryKeys("/flotilla/", FEATURE_KINDS);
const GIB = 2 ** 30;

type Call = "list" | "create" | "delete";

/** Stands between a leader and each of its writes and calls of the provider. */
export type Gate = <T>(name: Call | "write", effect: () => Promise<T>) => Promise<T>;

interface CloudServer extends Server {
  state: Server["state"];
  /** When it tries to join, and when its deletion is complete. */
  bootsAt: number;
  goneAt?: number;
  readonly token: string;
  readonly labels: Record<string, string>;
}

/**
 * A real store, scheduler and pool controller with a simulated clock, cloud and agents. The cluster
 * starts with one manager that has no room for units. Pool machines have two CPUs.
 */
export class PoolWorld {
  now = Date.UTC(2030, 0, 1);
  readonly view: ClusterView;
  readonly models = new UnitModels();
  readonly planner: ClusterPlanner;
  readonly servers = new Map<string, CloudServer>();
  /** Every call that reached the provider. */
  readonly calls: { readonly call: Call; readonly at: number }[] = [];
  readonly created: { readonly at: number; readonly server: Server }[] = [];
  readonly deleted: { readonly at: number; readonly server: Server }[] = [];
  /** Calls fail while they have an error here. */
  readonly errors: Partial<Record<Call, ProviderError>> = {};
  bootMs = MINUTE;
  /** What the machines report, which may be less than the provider says. */
  capacity = { cpu: 2_000, memory: 4 * GIB };
  gate: Gate = (_, effect) => effect();
  readonly #store: StoreMember;
  #reconcilers = new Map<string, PoolReconciler>();

  private constructor(store: StoreMember) {
    this.#store = store;
    this.view = new ClusterView({ constraints: CONSTRAINTS, store: store.local, keys });
    this.planner = new ClusterPlanner(this.view, this.models);
  }

  static async start(): Promise<PoolWorld> {
    const world = new PoolWorld(await startStore({}));
    onTestFinished(async () => {
      await world.view[Symbol.asyncDispose]();
      await world.#store.stop();
    });
    world.view.start();
    await world.#join("manager", { role: "manager" }, { capacity: { cpu: 0, memory: 0 } });
    await world.elect();
    return world;
  }

  get store(): KeyValue {
    return this.#store.local;
  }

  /** The states of the pools' machines, sorted. */
  get states(): string[] {
    return [...this.view.records.poolMachine.values()].map(({ value }) => value.state).sort();
  }

  /** The IDs of the pools' machines that are up, oldest first. They equal the machines' names. */
  get workers(): string[] {
    return [...this.servers.values()].flatMap(({ name }) =>
      this.view.machines.has(name) ? [name] : [],
    );
  }

  get waiting(): readonly string[] {
    return this.planner.current().plan().waiting;
  }

  serverOf(machine: string): CloudServer | undefined {
    return [...this.servers.values()].find(({ name }) => name === machine);
  }

  async tokens(): Promise<number> {
    return (await this.store.range(joinTokenKey(keys, ""), { prefix: true })).kvs.length;
  }

  async put<K extends keyof Records>(kind: K, name: string, record: Records[K]): Promise<void> {
    await this.#write([putOp(keys.of(kind, name), encodeRecord(kind, record))]);
  }

  async remove(kind: keyof Records, name: string): Promise<void> {
    await this.#write([deleteOp(keys.of(kind, name))]);
  }

  /** Creates or changes a pool. The timeouts are the API's defaults. */
  setPool(changes: Partial<Pool> = {}, name = "web"): Promise<void> {
    return this.put("pool", name, {
      provider: "test",
      settings: {},
      clusterTag: "tenant",
      generation: "1",
      min: 0,
      max: 5,
      metadata: {},
      sshKeys: [],
      size: { cpu: 2_000, memory: 4 * GIB },
      addDelayMs: 10_000,
      idleMs: 10 * MINUTE,
      joinTimeoutMs: 15 * MINUTE,
      downTimeoutMs: 10 * MINUTE,
      ...this.view.records.pool.get(name)?.value,
      ...changes,
    });
  }

  async startUnit(name: string, options = "CPU=1"): Promise<void> {
    const content = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${options}\n`;
    await this.put("unit", name, { content, hash: unitHash(content) });
    await this.put("desired", name, { state: "launched" });
  }

  async destroyUnit(name: string): Promise<void> {
    const records = (["unit", "desired", "schedule"] as const).map((kind) => keys.of(kind, name));
    await this.#write(records.map(deleteOp));
  }

  /** Starts and destroys instances of web@.service. */
  async scale(count: number, options?: string): Promise<void> {
    const name = (i: number) => `web@${i}.service`;
    for (let i = 1; i <= count || this.view.units.has(name(i)); i++) {
      if (i > count) await this.destroyUnit(name(i));
      else if (!this.view.units.has(name(i))) await this.startUnit(name(i), options);
    }
  }

  /** Ends a machine's lease. Its server keeps running unless the test changes that too. */
  crash(machine: string): Promise<void> {
    return this.remove("machine", machine);
  }

  /** Replaces the leader with one that remembers nothing. */
  async elect(): Promise<void> {
    await this.#write([deleteOp(keys.engine)]);
    await this.#write([putOp(keys.engine, "manager")]);
    this.#reconcilers = new Map();
  }

  async run(ms: number, stepMs = 10_000): Promise<void> {
    for (const end = this.now + ms; this.now < end;) {
      await this.advance(stepMs);
      await this.pass();
    }
  }

  /** Lets time pass for everything but the pool controller. */
  async advance(ms: number): Promise<void> {
    this.now += ms;
    for (const server of this.servers.values()) {
      if (this.now >= (server.goneAt ?? Infinity)) this.servers.delete(server.id);
      else if (server.state === "starting" && this.now >= server.bootsAt) await this.#boot(server);
    }
    for (const id of this.view.machines.keys()) {
      if (this.view.records.member.get(id)?.value.removed) await this.crash(id);
    }
    await this.#place();
  }

  /** Runs one pass of all pools at once, as the controller does. */
  async pass(): Promise<void> {
    const names = [...this.view.records.pool.keys()];
    for (const name of this.#reconcilers.keys()) {
      if (!names.includes(name)) this.#reconcilers.delete(name);
    }
    await Promise.all(names.map((name) => this.#reconciler(name).pass()));
  }

  #reconciler(name: string): PoolReconciler {
    const known = this.#reconcilers.get(name);
    if (known !== undefined) return known;
    const txn: KeyValue["txn"] = (request) => this.gate("write", () => this.store.txn(request));
    const options = {
      store: { txn } as KeyValue,
      keys,
      view: this.view,
      models: this.models,
      planner: this.planner,
      log: pino({ level: "silent" }),
      openProvider: async () => this.#provider,
      fingerprint: () => "ab".repeat(32),
      now: () => this.now,
      signal: new AbortController().signal,
    };
    const reconciler = new PoolReconciler(options, name, this.view.engine!.createRevision);
    this.#reconcilers.set(name, reconciler);
    return reconciler;
  }

  readonly #provider: Provider = {
    check: () => Promise.reject(new Error("the controller does not check")),
    list: ({ cluster, pool }) =>
      this.#call("list", () =>
        [...this.servers.values()]
          .filter(({ tags }) => tags.cluster === cluster && tags.pool === pool)
          .map((server) => ({ ...server })),
      ),
    create: ({ name, tags, userData }) =>
      this.#call("create", () => {
        const { cluster } = parseCloudConfig(userData).plan!;
        const labels = cluster.options["metadata"].split(",").map((pair) => pair.split("="));
        const server: CloudServer = {
          id: `server-${this.created.length + 1}`,
          name,
          tags,
          state: "starting",
          bootsAt: this.now + this.bootMs,
          token: cluster.token,
          labels: Object.fromEntries(labels),
        };
        this.servers.set(server.id, server);
        this.created.push({ at: this.now, server });
        return { ...server };
      }),
    delete: ({ id }) =>
      this.#call("delete", () => {
        const server = this.servers.get(id);
        if (server === undefined || server.state === "deleting") return;
        Object.assign(server, { state: "deleting", goneAt: this.now + 20_000 });
        this.deleted.push({ at: this.now, server });
      }),
  };

  #call<T>(call: Call, work: () => T): Promise<T> {
    return this.gate(call, async () => {
      this.calls.push({ call, at: this.now });
      if (this.errors[call]) throw this.errors[call];
      return work();
    });
  }

  async #boot(server: CloudServer): Promise<void> {
    server.state = "running";
    const stored = await this.store.get(joinTokenKey(keys, parseJoinToken(server.token).id));
    const token = stored && decodeJoinToken(stored.value);
    if (!token?.poolMachine || this.now >= token.expiresAt) return;
    const { poolMachine, role } = token;
    const machine = { metadata: server.labels, capacity: this.capacity };
    await this.#join(poolMachine, { role, poolMachine }, machine);
  }

  async #join(id: string, member: object, machine: object): Promise<void> {
    const address = { name: id, ip: "10.0.0.1", api: "https://10.0.0.1:49153" };
    const ports = { peerUrl: "", clientUrl: "", keyFingerprint: "" };
    await this.put("member", id, { ...address, ...ports, joinedAt: this.now, ...member });
    const ids = { id, directoryId: id, bootId: id, version: "1", capabilities: [] };
    await this.put("machine", id, {
      ...address,
      ...ids,
      metadata: {},
      schedulable: true,
      ...machine,
    });
  }

  /** Carries out a plan or one move of a drain. Units start and stop at once. */
  async #place(): Promise<void> {
    const scheduler = this.planner.current();
    const { actions } = scheduler.plan();
    for (const { type, unit, machine, reason } of actions.length > 0
      ? actions
      : scheduler.drain(1)) {
      if (type === "schedule") await this.put("schedule", unit, { machine, reason });
      else await this.remove("schedule", unit);
    }
    const { schedule, states } = this.view;
    for (const [unit, machines] of [...states]) {
      for (const id of [...machines.keys()]) {
        if (schedule.get(unit)?.value.machine !== id) await this.remove("state", `${unit}/${id}`);
      }
    }
    for (const [unit, { value }] of [...schedule]) {
      if (states.has(unit)) continue;
      const state = { hash: "", launched: true, load: "loaded", active: "active", sub: "running" };
      const times = { mainPid: 1, restarts: 0, changedAt: this.now };
      await this.put("state", `${unit}/${value.machine}`, { ...state, ...times });
    }
  }

  async #write(success: ReturnType<typeof putOp>[]): Promise<void> {
    await this.view.reaches((await this.store.txn({ compare: [], success })).revision);
  }
}
