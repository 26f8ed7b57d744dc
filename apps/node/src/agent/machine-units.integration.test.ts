import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type KeyValue, startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { openDataDirectory } from "../config/data-directory.js";
import { loadConfig } from "../config/load-config.js";
import { registryKeys } from "../state/keys.js";
import { ClusterPlanner } from "../state/placement/cluster-planner.js";
import { encodeRecord } from "../state/records.js";
import { UnitModels } from "../state/units/unit-models.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { unitHash } from "../state/writes/registry.js";
import { MachinePresence } from "./presence/machine-presence.js";
import { startMachineUnits } from "./start-machine-units.js";

const keys = registryKeys("/flotilla/");
const log = pino({ level: "silent" });
const UNIT = "web.service";

/** Schedules a unit to a machine, launched. */
async function put(store: KeyValue, name: string, content: string, machine: string): Promise<void> {
  const unit = encodeRecord("unit", { content, hash: unitHash(content) });
  await store.put(keys.unit(name), unit);
  await store.put(keys.desired(name), encodeRecord("desired", { state: "launched" }));
  await store.put(keys.schedule(name), encodeRecord("schedule", { machine, reason: "" }));
}

/** A store whose transactions go through `txn`. */
function withTxn(store: KeyValue, txn: KeyValue["txn"]): KeyValue {
  return new Proxy(store, {
    get(target, name) {
      if (name === "txn") return txn;
      const value: unknown = Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

/** A machine with a unit registered in discovery. `reach` wraps its store connection. */
async function startMachine(reach = (store: KeyValue) => store, hooks = []) {
  const path = await mkdtemp(join(tmpdir(), "flotilla-units-"));
  onTestFinished(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  const config = loadConfig({ flags: {}, environment: {} });
  const directory = openDataDirectory(path, "test");
  onTestFinished(() => directory[Symbol.dispose]());
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = reach(member.local);
  const { machineId: id, directoryId } = directory;
  const file = "[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nService=web\nPort=80\n";
  await put(store, UNIT, file, id);
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const of = { name: "m", ip: "127.0.0.1", metadata: {}, api: "", version: "", bootId: "m" };
  const record = { id, directoryId, ...of, schedulable: true };
  const ttlSeconds = config["machine-ttl"];
  const presence = new MachinePresence({ store, keys, record, ttlSeconds, log });
  await presence.start(new AbortController().signal);
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const known = { config, directory, store, keys, view, models, planner, presence, log };
  const units = await startMachineUnits({ ...known, hooks });
  onTestFinished(async () => {
    for (const { close } of [...units.closers].reverse()) await close();
    await presence.leave();
  });
  const endpoints = async () => (await store.range("/skydns/", { prefix: true })).kvs.length;
  return { units, endpoints, id, store, view };
}

it("takes a unit out of discovery before it restarts it, and back in afterwards", async () => {
  const { units, endpoints } = await startMachine();
  await expect.poll(endpoints).toBeGreaterThan(0);
  const atStop: Promise<number>[] = [];
  units.supervisor.onChange(({ active }) => {
    if (active === "deactivating") atStop.push(endpoints());
  });
  expect(await units.restart(UNIT)).toBe("done");
  expect(await Promise.all(atStop)).toEqual([0]);
  await expect.poll(endpoints).toBeGreaterThan(0);
});

it("never starts a unit that was rescheduled before this machine claimed it", async () => {
  const give = (store: KeyValue, machine: string) =>
    store.put(keys.schedule(UNIT), encodeRecord("schedule", { machine, reason: "" }));
  let local: KeyValue | undefined;
  const { units, id } = await startMachine((store) => {
    local = store;
    let isFirst = true;
    return withTxn(store, async (request, options) => {
      const publishes = request.success.some(({ type }) => type === "txn");
      if (publishes && isFirst) {
        isFirst = false;
        await give(store, "other");
      }
      return store.txn(request, options);
    });
  });
  const seen = new Set<string>();
  units.supervisor.onChange(({ active }) => seen.add(active));
  await expect.poll(async () => (await local!.get(keys.schedule(UNIT)))?.version).toBe(2);
  await expect.poll(() => units.supervisor.list()).toEqual([]);
  expect([...seen]).not.toContain("active");
  await give(local!, id);
  await expect.poll(() => seen).toContain("active");
});

it("also delays a unit started by another unit until it is claimed", async () => {
  let local: KeyValue | undefined;
  let publishGate: Promise<void> | undefined;
  const { units, id } = await startMachine((store) => {
    local = store;
    return withTxn(store, async (request, options) => {
      await publishGate;
      return store.txn(request, options);
    });
  });
  const { supervisor } = units;
  const state = async (name: string) => (await supervisor.status(name))?.active;
  const service = "[Service]\nExecStart=/bin/sleep 1000\n";
  await put(local!, "db.service", `[Unit]\nOnFailure=rescue.service\n${service}`, id);
  await expect.poll(() => state("db.service")).toBe("active");
  let goOn = () => {};
  publishGate = new Promise((resolve) => {
    goOn = resolve;
  });
  onTestFinished(() => goOn());
  await put(local!, "rescue.service", service, id);
  await expect.poll(() => state("rescue.service")).toBe("inactive");
  process.kill((await supervisor.status("db.service"))!.mainPid, "SIGKILL");
  await expect.poll(() => state("db.service")).toBe("failed");
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(await state("rescue.service")).toBe("inactive");
  goOn();
  await expect.poll(() => state("rescue.service")).toBe("active");
});

it("drops a restart if the unit is moved while the restart is being prepared", async () => {
  const { units, endpoints, store, view } = await startMachine();
  await expect.poll(endpoints).toBeGreaterThan(0);
  units.serving.withdraw = async () => {
    const elsewhere = encodeRecord("schedule", { machine: "other", reason: "" });
    const { revision } = await store.put(keys.schedule(UNIT), elsewhere);
    await view.reaches(revision, new AbortController().signal);
  };
  const restart = vi.spyOn(units.supervisor, "restart");
  expect(await units.restart(UNIT)).toBe("canceled");
  expect(restart).not.toHaveBeenCalled();
});

const SLEEPER = "[Service]\nExecStart=/bin/sleep 1000\n";

it("publishes why it cannot load a unit, and loads it once it can", async () => {
  const { units, id, store, view } = await startMachine();
  await expect.poll(() => units.supervisor.list()).toHaveLength(1);
  const fullDisk = new Error(`no space left on device${"!".repeat(2 ** 21)}`);
  const load = vi.spyOn(units.supervisor, "load").mockRejectedValue(fullDisk);
  const stateOf = (name: string) => view.states.get(name)?.get(id)?.value;
  for (const name of ["kept.service", "moved.service"]) await put(store, name, SLEEPER, id);

  const problem = { cause: "unloadable", reason: expect.stringMatching(/^no space left/) };
  const failed = { launched: true, readiness: "failed", problem };
  await expect.poll(() => stateOf("kept.service")).toMatchObject(failed);
  await expect.poll(() => stateOf("moved.service")).toMatchObject(failed);

  // The engine gives a unit to another machine only once its state here is gone.
  await store.delete(keys.schedule("moved.service"));
  await expect.poll(() => stateOf("moved.service")).toBeUndefined();

  load.mockRestore();
  await expect
    .poll(() => stateOf("kept.service"), { timeout: 20_000 })
    .toMatchObject({ active: "active" });
  expect(stateOf("kept.service").problem).toBeUndefined();
});

it("publishes why its supervisor refuses a file", async () => {
  const { id, store, view } = await startMachine();
  await put(store, "odd.service", `${SLEEPER}RootImage=/image\n`, id);
  await expect
    .poll(() => view.states.get("odd.service")?.get(id)?.value.problem)
    .toEqual({ cause: "unloadable", reason: expect.stringContaining("RootImage") });
});

it("publishes why a preparation has failed, and retries a service but no job", async () => {
  const attempts: string[] = [];
  let isSealed = true;
  async function prepare({ name }) {
    attempts.push(name);
    if (isSealed) throw new Error("cannot fetch the secret");
  }
  const { id, store, view } = await startMachine(undefined, [{ name: "secrets", prepare }]);
  const stateOf = (name: string) => view.states.get(name)?.get(id)?.value;
  const problem = { cause: "unprepared", reason: "cannot fetch the secret" };
  await put(store, "job.service", `${SLEEPER}Type=oneshot\n`, id);
  await expect.poll(() => stateOf("job.service")?.problem).toEqual(problem);
  await put(store, "late.service", SLEEPER, id);
  await expect.poll(() => stateOf("late.service")?.problem).toEqual(problem);

  isSealed = false;
  await expect.poll(() => stateOf("late.service").active, { timeout: 20_000 }).toBe("active");
  expect(attempts.filter((name) => name === "job.service")).toHaveLength(1);
});

it("reports a failed preparation neither for a stopped unit nor for its next start", async () => {
  let prepare = (): Promise<void> => Promise.reject(new Error("cannot fetch the secret"));
  const hook = { name: "secrets", prepare: () => prepare() };
  const { id, store, view } = await startMachine(undefined, [hook]);
  const stateOf = () => view.states.get("app.service")?.get(id)?.value;
  const desire = (desired) =>
    store.put(keys.desired("app.service"), encodeRecord("desired", desired));
  const restarting = "Restart=always\nRestartSec=50ms\n[Unit]\nStartLimitIntervalSec=0\n";
  await put(store, "app.service", SLEEPER + restarting, id);
  await expect.poll(() => stateOf()?.problem?.cause).toBe("unprepared");

  await desire({ state: "loaded" });
  await expect.poll(stateOf).toMatchObject({ active: "inactive", readiness: "stopped" });

  const fetched = Promise.withResolvers<void>();
  onTestFinished(() => fetched.resolve());
  prepare = () => fetched.promise;
  await desire({ state: "launched", run: "second" });
  await expect.poll(stateOf).toMatchObject({ sub: "preparing", readiness: "starting" });
});
