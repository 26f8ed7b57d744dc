import { type KeyValue, type StoreMember, startStore } from "@flotilla/kv";
import type { Strategy } from "@flotilla/scheduler";
import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { registryKeys } from "../state/keys.js";
import { ClusterPlanner } from "../state/placement/cluster-planner.js";
import { encodeRecord } from "../state/records.js";
import { UnitModels } from "../state/units/unit-models.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { unitHash } from "../state/writes/registry.js";
import { Engine, type EngineOptions } from "./engine.js";
import { ACTION_MS, PlacementWindow } from "./placement/placement-window.js";

const keys = registryKeys("/flotilla/");
const log = pino({ level: "silent" });

let store: StoreMember;
let closers: AsyncDisposable[];

/** The request size limit of flotillad's embedded store. */
const requestBytes = 4 * 2 ** 20;

beforeEach(async () => {
  store = await startStore({ maxRequestBytes: requestBytes });
  closers = [];
});

afterEach(async () => {
  for (const closer of closers.reverse()) await closer[Symbol.asyncDispose]();
  await store.stop();
});

/** An engine with a view of its own, as each node has; `through` is how it reaches the store. */
async function startEngine(
  machineId: string,
  through: KeyValue = store.local,
  settings: Partial<Pick<EngineOptions, "requestBytes" | "intervalMs">> & {
    readonly window?: (view: ClusterView) => PlacementWindow;
    readonly strategy?: Strategy;
  } = {},
) {
  const { id: lease } = await store.local.leaseGrant(60);
  const view = new ClusterView({ store: store.local, keys });
  view.start();
  closers.push(view);
  await expect.poll(() => view.listed).toBe(true);
  const planner = new ClusterPlanner(view, new UnitModels(), settings.strategy);
  const presence = { lease, onRegistered: () => undefined };
  const options = { view, planner, presence, machineId, keys, log, intervalMs: 20 };
  const engine = new Engine({
    store: through,
    requestBytes,
    ...options,
    ...settings,
    window: settings.window?.(view),
  });
  closers.push(engine);
  return { engine, view };
}

/** Wraps the store to intercept an engine's transactions. */
function withTransactions(txn: KeyValue["txn"]): KeyValue {
  return new Proxy(store.local, {
    get(target, name) {
      if (name === "txn") return txn;
      const value: unknown = Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

/** Wraps the store to call `onPlan` before each plan is committed. */
function watched(onPlan: () => Promise<void> = async () => undefined) {
  let count = 0;
  const results: boolean[] = [];
  const through = withTransactions(async (request, options) => {
    // The election transaction writes only the engine's key.
    if (request.success.length === 1) return store.local.txn(request, options);
    count++;
    await onPlan();
    const result = await store.local.txn(request, options);
    results.push(result.succeeded);
    return result;
  });
  return { through, plans: () => count, results };
}

async function putPlace(unit: string, machine: string): Promise<void> {
  await store.local.put(keys.schedule(unit), encodeRecord("schedule", { machine, reason: "" }));
}

/** Publishes a machine's state for a unit that is stopping. */
async function putState(unit: string, machine: string): Promise<void> {
  const state = { load: "loaded", active: "deactivating", sub: "stop", mainPid: 1, restarts: 0 };
  const record = encodeRecord("state", { hash: "", launched: true, changedAt: 0, ...state });
  await store.local.put(keys.state(unit, machine), record);
}

async function putMachine(id: string, schedulable = true): Promise<void> {
  const of = { name: id, ip: "127.0.0.1", metadata: {}, api: "", version: "", directoryId: id };
  const record = { id, ...of, bootId: id, schedulable };
  await store.local.put(keys.machine(id), encodeRecord("machine", record));
}

async function putUnit(name: string, options = ""): Promise<void> {
  const content = `[Service]\nExecStart=/bin/sleep 9\n[X-Fleet]\n${options}\n`;
  await store.local.put(
    keys.unit(name),
    encodeRecord("unit", { content, hash: unitHash(content) }),
  );
  await store.local.put(keys.desired(name), encodeRecord("desired", { state: "launched" }));
}

async function putUnits(count: number): Promise<string[]> {
  const names = Array.from({ length: count }, (_, i) => `unit-${i}.service`);
  await Promise.all(names.map((name) => putUnit(name)));
  return names;
}

/** Unit → machine, as the store has it. */
async function schedule(): Promise<Map<string, string>> {
  const { kvs } = await store.local.range(keys.schedule(""), { prefix: true });
  return new Map(
    kvs.map(({ key, value }) => [
      Buffer.from(key).toString().slice(keys.schedule("").length),
      (JSON.parse(Buffer.from(value).toString()) as { machine: string }).machine,
    ]),
  );
}

const scheduled = (count: number) => expect.poll(async () => (await schedule()).size).toBe(count);

/** A promise and the function that resolves it. */
function gate() {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

describe("Engine", () => {
  it("writes a plan in one transaction, also for thousands of units", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    await putUnits(5_000);
    const { plans, through } = watched();
    await startEngine("m1", through);
    await scheduled(5_000);
    expect(plans()).toBe(1);
  });

  it("places a large submission machine by machine, as fast as the machines load it", async () => {
    await Promise.all(Array.from({ length: 10 }, (_, i) => putMachine(`m${i}`)));
    await putUnits(100);
    let now = 0;
    const window = (view) => new PlacementWindow(view, () => now, 20);
    const { engine } = await startEngine("m1", store.local, { window });
    let passes = 0;
    engine.addController("count", { run: async () => void passes++ });
    /** Returns the number of units on each machine that has some, once the engine has stopped. */
    async function settled(): Promise<number[]> {
      const before = passes;
      await expect.poll(() => passes).toBeGreaterThan(before + 3);
      const machines = [...(await schedule()).values()];
      return [...new Set(machines)].map((id) => machines.filter((one) => one === id).length);
    }
    expect(await settled()).toEqual([10, 10]);
    for (const [unit, machine] of await schedule()) await putState(unit, machine);
    await scheduled(40);
    expect(await settled()).toEqual([10, 10, 10, 10]);

    // Machines that do not act hold nothing up for long, and a failover passes the queue.
    await putUnit("z.service");
    await putPlace("z.service", "gone");
    await settled();
    now += ACTION_MS;
    await expect.poll(async () => (await schedule()).get("z.service")).toMatch(/^m/);
    expect((await settled()).length).toBe(6);
  });

  it("splits a plan at the store's request size limit", async () => {
    await putMachine("m1");
    await putUnits(100);
    const { plans, through } = watched();
    await startEngine("m1", through, { requestBytes: 16 * 1024 });
    await scheduled(100);
    expect(plans()).toBeGreaterThan(2);
    expect(plans()).toBeLessThan(6);
  });

  it("moves the units of a machine that is gone in one transaction", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    for (const name of await putUnits(1_000)) await putPlace(name, "gone");
    const { plans, through } = watched();
    await startEngine("m1", through);
    await expect.poll(async () => [...(await schedule()).values()]).not.toContain("gone");
    expect((await schedule()).size).toBe(1_000);
    expect(plans()).toBe(1);
  });

  it("a concurrent write invalidates only the placements of the affected units", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    for (const name of await putUnits(300)) await putPlace(name, "m1");
    await Promise.all(Array.from({ length: 700 }, (_, i) => putUnit(`new-${i}.service`)));
    const placed: number[] = [];
    const { plans, through } = watched(async () => {
      placed.push((await schedule()).size);
      if (plans() > 1) return;
      for (let i = 0; i < 300; i++) await putState(`unit-${i}.service`, "m1");
      await putMachine("m3");
      await putUnit("later.service");
      await putUnit("new-7.service", "# changed");
    });
    await startEngine("m1", through);
    await scheduled(1_001);
    expect(placed).toEqual([300, 999]);
  });

  it("backs off after repeated plan conflicts, then continues", async () => {
    await putMachine("m1");
    await putUnit("a.service");
    const times: number[] = [];
    const { through } = watched(async () => {
      times.push(performance.now());
      if (times.length <= 3) await putUnit("a.service");
    });
    await startEngine("m1", through, { intervalMs: 1_000 });
    await scheduled(1);
    expect(times[3]! - times[2]!).toBeGreaterThan(900);
  });

  it("cannot write once it is deposed, even when it sees its successor", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    await putUnits(60);
    const { open, opened } = gate();
    const { plans, results, through } = watched(() => opened);
    const { view } = await startEngine("m1", through);
    await expect.poll(plans).toBe(1);
    await store.local.delete(keys.engine);
    await store.local.put(keys.engine, "m2");
    await expect.poll(() => view.engine?.value).toBe("m2");
    open();
    await expect.poll(() => results).toEqual([false]);
    await putUnit("more.service");
    await expect.poll(() => view.units.has("more.service")).toBe(true);
    expect(await schedule()).toEqual(new Map());
  });

  it("rejects a delayed plan that arrives after a newer one", async () => {
    await putMachine("m1");
    await putUnit("a.service");
    const late: (() => Promise<boolean>)[] = [];
    const losing = withTransactions(async (request, options) => {
      if (request.success.length === 1 || late.length > 0) return store.local.txn(request, options);
      late.push(async () => (await store.local.txn(request)).succeeded);
      await putUnit("b.service", "Conflicts=a.service\nPriority=100");
      throw new Error("no answer");
    });
    await startEngine("m1", losing);
    await scheduled(1);
    // The late plan would put both units on one machine: its guards on the other unit still hold.
    expect(await late[0]?.()).toBe(false);
    expect(await schedule()).toEqual(new Map([["b.service", "m1"]]));
  });

  it("skips a machine cordoned after planning and still places the other units", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    await Promise.all(["a.service", "b.service"].map((name) => putUnit(name)));
    const { plans, through } = watched(async () => {
      const record = encodeRecord("override", { metadata: {}, availability: "cordoned" });
      if (plans() === 1) await store.local.put(keys.override("m1"), record);
      else expect(await schedule()).toEqual(new Map([["b.service", "m2"]]));
    });
    await startEngine("m1", through);
    await scheduled(2);
    expect(new Set((await schedule()).values())).toEqual(new Set(["m2"]));
    expect(plans()).toBe(2);
  });

  it("does not co-locate a unit with one that has become inactive", async () => {
    await putMachine("m1");
    await putUnit("a.service");
    await putUnit("beside.service", "MachineOf=a.service");
    const { plans, through } = watched(async () => {
      const record = encodeRecord("desired", { state: "inactive" });
      await store.local.put(keys.desired("a.service"), record);
    });
    await startEngine("m1", through);
    await expect.poll(plans).toBe(1);
    await new Promise((resolve) => setTimeout(resolve, 200));
    // Nothing had to be rolled back either.
    expect(plans()).toBe(1);
    expect(await schedule()).toEqual(new Map());
  });

  it("moves others while one is still stopping, and that one afterwards", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    await putUnit("slow.service");
    await putUnit("beside.service", "MachineOf=slow.service");
    await putUnit("quick.service");
    for (const name of ["slow.service", "beside.service", "quick.service"]) {
      await putPlace(name, "m1");
    }
    await putState("slow.service", "m1");
    await putMachine("m1", false);
    await startEngine("m2");
    await expect.poll(schedule).toEqual(new Map([["quick.service", "m2"]]));
    await store.local.delete(keys.state("slow.service", "m1"));
    await scheduled(3);
    expect(new Set((await schedule()).values())).toEqual(new Set(["m2"]));
  });

  it.each(["before", "after"])(
    "leaves no unit behind when it dies %s a transaction",
    async (moment) => {
      await Promise.all(["m1", "m2", "m3"].map((id) => putMachine(id)));
      const names = await putUnits(60);
      // The campaign, then the plan.
      for (let step = 1; step <= 2; step++) {
        let count = 0;
        const dying = withTransactions(async (request, options) => {
          if (++count === step && moment === "after") await store.local.txn(request, options);
          if (count >= step) throw new Error("this engine is dead");
          return store.local.txn(request, options);
        });
        const first = await startEngine("m1", dying);
        await expect.poll(() => count).toBeGreaterThanOrEqual(step);
        await first.engine[Symbol.asyncDispose]();
        expect((await schedule()).size).toBe(step === 2 && moment === "after" ? 60 : 0);
        await store.local.delete(keys.engine);
        const { engine } = await startEngine("m2");
        await scheduled(names.length);
        const load = [...(await schedule()).values()].sort();
        expect(load.filter((id) => id === "m1")).toHaveLength(20);
        await engine.resign();
        await store.local.delete(keys.schedule(""), { prefix: true });
      }
    },
  );

  it("a failing controller does not block the others", async () => {
    const { engine } = await startEngine("m1");
    let failed = 0;
    let done = 0;
    engine.addController("broken", {
      run: async () => {
        failed++;
        throw new Error("too many operations");
      },
    });
    engine.addController("sound", { run: async () => void done++ });
    await expect.poll(() => done).toBeGreaterThan(10);
    // The backoff is one second, then two, then four.
    expect(failed).toBeLessThan(5);
  });

  it("packs where the cluster's strategy says so", async () => {
    await Promise.all(["m1", "m2"].map((id) => putMachine(id)));
    await putUnits(4);
    await startEngine("m1", store.local, { strategy: "pack" });
    await scheduled(4);
    expect(new Set((await schedule()).values()).size).toBe(1);
  });

  it("schedules by machine capacity and unit requests", async () => {
    await putMachine("m1");
    const of = { name: "m2", ip: "127.0.0.1", metadata: {}, api: "", version: "", directoryId: "" };
    const capacity = { cpu: 1_000, memory: 2 ** 30 };
    const record = { id: "m2", ...of, bootId: "", schedulable: true, capacity };
    await store.local.put(keys.machine("m2"), encodeRecord("machine", record));
    await putMachine("m1", false);
    await putUnit("small.service", "\n[X-Flotilla]\nCPU=0.5");
    await putUnit("large.service", "\n[X-Flotilla]\nCPU=75%");
    const { view } = await startEngine("m2");
    await scheduled(1);
    const planner = new ClusterPlanner(view, new UnitModels());
    const [waits] = planner.current().unplaced();
    expect(waits?.unit).toBe("small.service");
    expect(waits?.reason).toBe("leaving on m1; less than 0.5 CPU free on m2");
  });
});
