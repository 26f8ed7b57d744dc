import { splitPins } from "@flotilla/client/internal";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { CONSTRAINTS, FEATURE_KINDS } from "../../../daemon/features.js";
import { RolloutController } from "../../../engine/rollouts/rollout-controller.js";
import { registryKeys } from "../../../state/keys.js";
import { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import { launchOf } from "../../../state/runs/launch.js";
import { isCompletedJob, runOf } from "../../../state/runs/run.js";
import { UnitModels } from "../../../state/units/unit-models.js";
import { resolveUnit } from "../../../state/units/unit-resolver.js";
import { ClusterView } from "../../../state/view/cluster-view.js";
import { Registry } from "../../../state/writes/registry.js";
import { secretResolver } from "../references.js";
import { Vault } from "../vault.js";
import { SecretController } from "./secret-controller.js";

const keys = registryKeys("/flotilla/", FEATURE_KINDS);
const file = (command, uses = "db") =>
  `[Service]\nExecStart=/bin/${command}\n[X-Flotilla]\nSecret=${uses}\n`;

/** Units are inactive, so rollouts finish without machines. */
async function startCluster() {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys, constraints: CONSTRAINTS });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const leadership = (await store.put(keys.engine, "m1")).revision;
  await view.reaches(leadership);
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const parts = { store, keys, view, models, planner, log: pino({ level: "silent" }) };
  const registry = new Registry(parts);
  const sealer = { seal: async (_, value) => value, unseal: async (_, value) => value };
  const vault = new Vault({ ...parts, sealer });
  const cluster = {
    store,
    view,
    vault,
    registry,
    leadership,
    control: (term = leadership) => new SecretController(parts).run(term),
    set: (name, value) => vault.set("secret", name, Buffer.from(value)),
    async submit(name, source) {
      const content = await resolveUnit([secretResolver(view)], name, source);
      await registry.putUnit(name, content, "inactive", { replace: true });
    },
    /** Each pass has new controllers, as after a leader change. Fails if they never come to rest. */
    async settle() {
      for (let pass = 0; pass < 40; pass++) {
        const before = view.revision;
        await cluster.control();
        await new RolloutController(parts).run(leadership);
        if (view.revision === before) return;
      }
      throw new Error("the controllers loop");
    },
    turn: (name, phase) => registry.putRollout(name, { ...view.rollouts.get(name).value, phase }),
    pinned: (name, secret = "db") =>
      Number.parseInt(splitPins(view.units.get(name).value.content).pins[`secret:${secret}`], 10),
    async stored() {
      const { kvs } = await store.range(keys.privatePrefix, { prefix: true });
      return kvs.map(({ value }) => Buffer.from(value).toString());
    },
  };
  await cluster.set("db", "one");
  return cluster;
}

it("keeps the current version and the one that a rollback needs", async () => {
  const cluster = await startCluster();
  await cluster.submit("a.service", file("true"));
  for (const value of ["two", "three"]) {
    await cluster.set("db", value);
    await cluster.settle();
  }
  expect(cluster.pinned("a.service")).toBe(3);
  expect(await cluster.stored()).toEqual(["two", "three"]);
  await cluster.registry.destroy("a.service");
  await cluster.settle();
  expect(await cluster.stored()).toEqual(["three"]);
  await cluster.vault.remove("secret", "db", false);
  expect(await cluster.stored()).toEqual([]);
});

it("gives a completed Compose job the new version without running it again", async () => {
  const cluster = await startCluster();
  const { store, view, registry } = cluster;
  const job = "shop-job@1.service";
  const source = `${file("true")}[Service]\nType=oneshot\n[X-Compose]\nProject=shop\nService=job\n`;
  for (const name of ["shop-job@.service", job]) await cluster.submit(name, source);
  await registry.putUnit(job, view.units.get(job).value.content, "launched", { replace: true });
  const finished = JSON.stringify({ launch: launchOf(view, job), machine: "m1", at: 0 });
  await view.reaches((await store.put(keys.finished(job), finished)).revision);
  await cluster.set("db", "two");
  await cluster.settle();
  expect([cluster.pinned("shop-job@.service"), cluster.pinned(job)]).toEqual([2, 2]);
  expect(isCompletedJob(runOf(view, job))).toBe(true);
});

const SERVICE = "[X-Compose]\nProject=shop\nService=agent\n";
const EXITED = { active: "inactive", done: true };
const FAILED = { active: "failed" };

it.each([
  ["waits for the start of a global service that has finished", SERVICE, [EXITED, FAILED], false],
  [
    "rolls a global service that runs somewhere",
    SERVICE,
    [FAILED, { active: "active", ended: undefined }],
    true,
  ],
  ["rolls a global service whose start is retried", SERVICE, [{ ...FAILED, gaveUp: true }], true],
  ["rolls a finished global unit that is not from Compose", "", [EXITED], true],
])("%s", async (_, section, states, isRolled) => {
  const cluster = await startCluster();
  const { store, view, registry } = cluster;
  const unit = "shop-agent.service";
  await cluster.submit(unit, `${file("true")}[X-Fleet]\nGlobal=true\n${section}`);
  const { content, hash } = view.units.get(unit).value;
  const start = () => registry.putUnit(unit, content, "launched", { replace: true });
  await start();
  const base = { hash, load: "loaded", sub: "dead", mainPid: 0, restarts: 0, changedAt: 0 };
  for (const [index, state] of states.entries()) {
    const record = JSON.stringify({
      ...base,
      launched: true,
      ended: launchOf(view, unit),
      ...state,
    });
    await view.reaches((await store.put(keys.of("state", `${unit}/m${index}`), record)).revision);
  }

  await cluster.set("db", "two");
  await cluster.control();
  expect(view.rollouts.has(unit)).toBe(isRolled);
  if (isRolled) return;

  await start();
  await cluster.control();
  expect(view.rollouts.has(unit)).toBe(true);
});

it("does not retry a version that was rolled back until something changes", async () => {
  const cluster = await startCluster();
  await cluster.set("key", "first");
  await cluster.submit("a.service", file("true", "db key"));
  await cluster.set("db", "two");
  await cluster.settle();
  await cluster.turn("a.service", "reverting");
  await cluster.settle();
  expect(cluster.pinned("a.service")).toBe(1);
  await cluster.set("key", "second");
  await cluster.settle();
  expect([cluster.pinned("a.service"), cluster.pinned("a.service", "key")]).toEqual([2, 2]);
});

it("waits for a rollout in progress", async () => {
  const cluster = await startCluster();
  await cluster.submit("a.service", file("true"));
  await cluster.set("db", "two");
  await cluster.control();
  await cluster.turn("a.service", "paused");
  await cluster.set("db", "three");
  await cluster.settle();
  expect(cluster.pinned("a.service")).toBe(1);
  expect(await cluster.stored()).toEqual(["one", "two", "three"]);
  await cluster.turn("a.service", "running");
  await cluster.settle();
  expect(cluster.pinned("a.service")).toBe(3);
});

it("rolls instances with files of their own one at a time, and keeps those files", async () => {
  const cluster = await startCluster();
  const sources = { "a@.service": file("a"), "a@1.service": file("a"), "a@2.service": file("b") };
  for (const [name, source] of Object.entries(sources)) await cluster.submit(name, source);
  await cluster.set("db", "two");
  await cluster.control();
  await cluster.control();
  expect([...cluster.view.rollouts.keys()]).toEqual(["a@1.service"]);
  await cluster.settle();
  for (const [name, source] of Object.entries(sources)) {
    expect(cluster.pinned(name)).toBe(2);
    expect(splitPins(cluster.view.units.get(name).value.content).source).toBe(source);
  }
});

it("writes nothing after it lost the leadership", async () => {
  const cluster = await startCluster();
  await cluster.submit("a.service", file("true"));
  await cluster.set("db", "two");
  await cluster.control(cluster.leadership + 1);
  expect(cluster.view.rollouts.size).toBe(0);
});

it("removes a secret that only a rollback needs if forced", async () => {
  const cluster = await startCluster();
  await cluster.submit("a.service", file("true"));
  await expect(cluster.vault.remove("secret", "db", true)).rejects.toThrow("used by a.service");
  await cluster.set("db", "two");
  await cluster.settle();
  await cluster.submit("a.service", file("true", ""));
  await expect(cluster.vault.remove("secret", "db", false)).rejects.toThrow("a rollback of");
  await cluster.vault.remove("secret", "db", true);
  expect(cluster.vault.list("secret")).toEqual([]);
});

it("gives concurrent writers versions of their own", async () => {
  const cluster = await startCluster();
  const results = await Promise.all(["a", "b", "c"].map((value) => cluster.set("db", value)));
  expect(results.map(({ info }) => info.version).sort()).toEqual([2, 3, 4]);
});

it("refuses units that cannot receive their secrets", async () => {
  const cluster = await startCluster();
  await cluster.set("other", "x");
  const clash = file("true", "db other,target=db");
  await expect(cluster.submit("a.service", clash)).rejects.toThrow("have the target db");
  const timer = "[Timer]\nOnActiveSec=1\n[X-Flotilla]\nSecret=db\n";
  await expect(cluster.submit("a.timer", timer)).rejects.toThrow("only services and containers");
});
