import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { FEATURE_KINDS } from "../../../daemon/features.js";
import { registryKeys } from "../../../state/keys.js";
import { parseUnit, UnitModels } from "../../../state/units/unit-models.js";
import { ClusterView } from "../../../state/view/cluster-view.js";
import { Registry } from "../../../state/writes/registry.js";
import { numberedInstances, planRange } from "../instances.js";
import { checkPolicy, Policies } from "../policy.js";
import { Scaler } from "../scaler.js";
import { AutoscaleController } from "./autoscale-controller.js";
import { ServiceLoop } from "./service-loop.js";

const keys = registryKeys("/flotilla/", FEATURE_KINDS);
const WEB = "web@.service";
const PLAIN = "[Service]\nExecStart=/bin/web\n[X-Flotilla]\nCPU=0.1\n";
const FILE = `${PLAIN}AutoscaleMax=6\nAutoscaleCPU=50%\nAutoscaleUpWindow=30s\nAutoscaleDownWindow=1min\n`;
const ACTIVE = { hash: "", launched: true, load: "loaded", active: "active", sub: "running" };

/** A real store and view. The test plays the machine, whose instances each use `percent`. */
async function startCluster(file = FILE) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const put = async (key, value) =>
    view.reaches((await store.put(key, JSON.stringify(value))).revision);
  await put(keys.engine, "m1");
  const models = new UnitModels();
  const admit = vi.fn(async (_, content) => content);
  const scaler = new Scaler({ store, keys, view, admit });
  let [nowMs, cpuUsec] = [0, 0];
  const usage = vi.fn(async (_, units) =>
    units.map((unit) => ({ unit, pid: 7, atUsec: nowMs * 1_000, cpuUsec })),
  );
  const parts = {
    store,
    keys,
    view,
    models,
    scaler,
    usage,
    now: () => nowMs,
    policies: new Policies(view, models),
    log: pino({ level: "silent" }),
  };
  const newLoop = () => new ServiceLoop(WEB, view.engine.createRevision, parts);
  const cluster = {
    ...parts,
    put,
    admit,
    newLoop,
    loop: newLoop(),
    registry: new Registry(parts),
    numbers: () => numberedInstances(WEB, view).map(({ number }) => number),
    decisions: () => view.records.autoscaler.get(WEB)?.value.decisions ?? [],
    scale: (count, more = {}) =>
      scaler.apply({
        template: WEB,
        plan: planRange(WEB, numberedInstances(WEB, view), count),
        ...more,
      }),
    async run(...numbers) {
      for (const name of numbers.map((number) => `web@${number}.service`)) {
        await put(keys.schedule(name), { machine: "m1", reason: "" });
        await put(keys.state(name, "m1"), { ...ACTIVE, mainPid: 7, restarts: 0, changedAt: 0 });
      }
    },
    async pass(samples, percent) {
      for (let i = 0; i < samples; i++) {
        nowMs += 15_000;
        cpuUsec += 15_000 * percent;
        await cluster.loop.evaluate();
      }
    },
  };
  await cluster.registry.putUnit(WEB, file, "inactive", { replace: false });
  await cluster.scale(2);
  await cluster.run(1, 2);
  return cluster;
}

it("writes nothing for samples, and one decision with the new instances", async () => {
  const cluster = await startCluster();
  const { revision } = cluster.view;
  await cluster.pass(20, 50);
  expect(cluster.loop.status).toMatchObject({ kind: "steady", cpu: 50 });
  await cluster.pass(2, 100);
  expect(cluster.view.revision).toBe(revision);
  await cluster.pass(1, 100);
  expect(cluster.view.revision).toBe(revision + 1);
  expect(cluster.numbers()).toEqual([1, 2, 3, 4]);
  expect(cluster.decisions()).toMatchObject([
    { from: 2, to: 4, reason: "CPU is at 100%, target 50%" },
  ]);
});

it("removes instances without a machine before those that serve", async () => {
  const cluster = await startCluster();
  await cluster.scale(4);
  await cluster.run(4);
  await cluster.pass(6, 40);
  expect(cluster.numbers()).toEqual([1, 2, 4]);
});

it("refuses a deposed leader's write, and makes its successor wait a whole window", async () => {
  const cluster = await startCluster();
  await cluster.pass(5, 0);
  await cluster.store.delete(keys.engine);
  await cluster.put(keys.engine, "m2");
  await cluster.pass(10, 0);
  cluster.loop = cluster.newLoop();
  await cluster.pass(5, 0);
  expect(cluster.numbers()).toEqual([1, 2]);
  await cluster.pass(1, 0);
  expect(cluster.numbers()).toEqual([1]);
});

it("honours a manual reduction across a leader change", async () => {
  const cluster = await startCluster(`${FILE}AutoscaleDownWindow=1h\n`);
  await cluster.scale(1, { decision: { kind: "manual", from: 2, to: 1, reason: "" } });
  await cluster.pass(10, 200);
  expect(cluster.numbers()).toEqual([1]);
  expect(cluster.loop.status.reason).toContain("reduced manually");
});

it.each([
  ["no metrics from web@1.service and 1 more", ({ usage }) => usage.mockRejectedValue(new Error())],
  ["web@2.service is stopped", ({ registry }) => registry.setDesired("web@2.service", "loaded")],
  ["image is gone", ({ admit }) => admit.mockRejectedValue(new Error("image is gone"))],
  [
    "the rollout of web@.service is running",
    ({ put }) =>
      put(keys.rollout(WEB), {
        hash: "",
        units: [],
        before: {},
        contents: {},
        phase: "running",
        reason: "",
        strategy: { atOnce: 1, healthyMs: 0, deadlineMs: 1, canaries: 0, revert: true },
      }),
  ],
])("keeps the count and records once: %s", async (reason, obstruct) => {
  const cluster = await startCluster();
  await obstruct(cluster);
  await cluster.pass(20, 200);
  expect(cluster.numbers()).toEqual([1, 2]);
  expect(cluster.decisions()).toMatchObject([{ reason: expect.stringContaining(reason) }]);
});

it("drops a decision that a manual change has overtaken", async () => {
  const cluster = await startCluster();
  cluster.admit.mockImplementationOnce(async (_, content) => {
    await cluster.scale(3);
    return content;
  });
  await cluster.pass(4, 100);
  expect(cluster.numbers()).toEqual([1, 2, 3]);
  expect(cluster.decisions()).toEqual([]);
});

it("samples only autoscaled templates, and forgets one that is gone", async () => {
  const cluster = await startCluster(PLAIN);
  const controller = new AutoscaleController(cluster);
  const run = () => controller.run(cluster.view.engine.createRevision);
  expect(await run()).toBeUndefined();
  expect(cluster.usage).not.toHaveBeenCalled();

  await cluster.registry.destroy(WEB);
  const policy = { min: 1, max: 3, cpu: 50, intervalMs: 700, upWindowMs: 0, downWindowMs: 0 };
  await cluster.scale(2, { policy, decision: { kind: "policy", from: 2, to: 2, reason: "" } });
  expect(await run()).toBe(700);
  expect(cluster.usage).toHaveBeenCalledWith("m1", ["web@1.service", "web@2.service"]);

  await cluster.scale(0);
  await run();
  await cluster.view.refresh();
  expect(cluster.view.records.autoscaler.size).toBe(0);
});

it("writes many instances in few transactions, and admits their file once", async () => {
  const cluster = await startCluster(PLAIN);
  const { revision } = cluster.view;
  cluster.admit.mockClear();
  expect(await cluster.scale(1_002)).toBe(true);
  expect([cluster.numbers().length, cluster.view.revision - revision]).toEqual([1_002, 2]);
  expect(cluster.admit).toHaveBeenCalledTimes(1);
});

it.each([
  ["[X-Flotilla]\nCPU=0", /percentage of a reservation or limit/],
  ["CPUQuota=50%", /limit keeps it from exceeding the target of 95%/],
  ["Type=oneshot", /not a long-running service/],
  ["[X-Fleet]\nGlobal=yes", /every machine/],
])("refuses a policy for %j", (lines, message) => {
  const unit = parseUnit(WEB, `[Service]\nExecStart=/bin/web\n${lines}\n`);
  expect(() => checkPolicy(WEB, { max: 2, cpu: 95 }, unit)).toThrow(message);
});

it("starts and removes the sidekicks of the instances that it scales", async () => {
  const cluster = await startCluster();
  const bound = (to) => `${PLAIN}[Unit]\nBindsTo=${to}\n[X-Fleet]\nMachineOf=${to}\n`;
  const options = { replace: false };
  await cluster.registry.putUnit(
    "announce@1.service",
    bound("web@%i.service"),
    "launched",
    options,
  );
  await cluster.registry.putUnit("other@.service", bound("web@1.service"), "inactive", options);
  const numbers = (template) => numberedInstances(template, cluster.view).map((one) => one.number);
  await cluster.pass(4, 100);
  expect([cluster.numbers(), numbers("announce@.service")]).toEqual([
    [1, 2, 3, 4],
    [1, 2, 3, 4],
  ]);
  await cluster.run(3, 4);
  await cluster.pass(12, 1);
  expect([cluster.numbers(), numbers("announce@.service")]).toEqual([[1], [1]]);
  expect(numbers("other@.service")).toEqual([]);
});
