import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord, type RolloutRecord } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { launchOf } from "../../state/runs/launch.js";
import { currentRunOf } from "../../state/runs/run-record.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { unitHash } from "../../state/writes/registry.js";
import { RolloutController } from "./rollout-controller.js";

const keys = registryKeys("/flotilla/");

/** A store, the rollout controller, and simulated machines. */
async function startCluster(...machines: string[]) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  for (const id of machines) {
    const of = {
      name: id,
      ip: "",
      metadata: {},
      api: "",
      version: "",
      directoryId: id,
      bootId: id,
      capacity: { memory: 2 ** 30 },
    };
    await store.put(keys.machine(id), encodeRecord("machine", { id, ...of, schedulable: true }));
  }
  const leadership = (await store.put(keys.engine, "m1")).revision;
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const log = pino({ level: "silent" });
  const clock = { aheadMs: 0 };
  const now = () => performance.now() + clock.aheadMs;
  const controller = new RolloutController({ store, keys, view, models, planner, log, now });
  const putUnit = async (name: string, content: string): Promise<number> => {
    await store.put(keys.desired(name), encodeRecord("desired", { state: "launched" }));
    const record = encodeRecord("unit", { content, hash: unitHash(content) });
    return (await store.put(keys.unit(name), record)).revision;
  };
  const rollOut = async (
    name: string,
    content: string,
    units: readonly string[],
    more: Partial<RolloutRecord> & { readonly atOnce?: number } = {},
  ): Promise<void> => {
    const { atOnce = 1, ...rest } = more;
    const own = units.flatMap((unit) => view.units.get(unit)?.value ?? []);
    const hash = unitHash(content);
    const record: RolloutRecord = {
      hash,
      units: [...units],
      before: Object.fromEntries(units.map((unit, i) => [unit, own[i]?.hash ?? ""])),
      contents: {
        ...Object.fromEntries(own.map((each) => [each.hash, each.content])),
        [hash]: content,
      },
      strategy: { atOnce, healthyMs: 0, deadlineMs: 60_000, canaries: 0, revert: true },
      phase: "running",
      reason: "",
      ...rest,
    };
    await view.reaches(
      (await store.put(keys.rollout(name), encodeRecord("rollout", record))).revision,
    );
  };
  return { store, view, controller, leadership, clock, putUnit, rollOut };
}

const ON_SSD = "[X-Fleet]\nMachineMetadata=disk=ssd\n";
const reserves = (size: string) => `[X-Flotilla]\nMemory=${size}\n`;

it.for([
  ["reverts a file with a label that no machine has", ON_SSD, undefined, /^revert/],
  ["reverts a file that is too large for any machine", reserves("900G"), undefined, /^revert/],
  ["waits for room on a busy machine", reserves("600M"), undefined, /^running/],
  ["waits for the unit's own machine to return", ON_SSD, "lost", /^running/],
])("after 10 s without a machine, %s", async ([, rule, lostMachine, phase]) => {
  const { store, view, controller, leadership, clock, putUnit, rollOut } = await startCluster("m1");
  const unit = "web.service";
  const old = "[Service]\nExecStart=/bin/v1\n";
  const running = {
    load: "loaded",
    active: "active",
    sub: "",
    mainPid: 1,
    restarts: 0,
    changedAt: 0,
  };
  const state = encodeRecord("state", { ...running, hash: unitHash(old), launched: true });
  await store.put(keys.state(unit, "m1"), state);
  const placed = encodeRecord("schedule", { machine: "m1", reason: "" });
  await store.put(keys.schedule(unit), placed);
  await view.reaches(await putUnit(unit, old));
  if (lostMachine) {
    const from = [{ machine: lostMachine, cause: "machine-down", reason: "", at: 0 }];
    await store.put(keys.of("departure", unit), encodeRecord("departure", { from }));
  }
  await putUnit("neighbour.service", old + reserves("600M"));
  await store.put(keys.schedule("neighbour.service"), placed);
  await rollOut(unit, `[Service]\nExecStart=/bin/v2\n${rule}`, [unit]);

  // The first pass replaces the file, and the unit loses its machine.
  for (const aheadMs of [0, 0, 11_000]) {
    expect(view.rollouts.get(unit).value.phase).toBe("running");
    clock.aheadMs = aheadMs;
    await controller.run(leadership);
    await store.delete(keys.schedule(unit));
    await view.reaches((await store.put("/probe", "")).revision);
  }
  expect(view.rollouts.get(unit).value.phase).toMatch(phase);
});

it("replaces more units at once than one transaction takes", async () => {
  const { view, controller, leadership, putUnit, rollOut } = await startCluster();
  const units = Array.from({ length: 300 }, (_, i) => `web@${i}.service`);
  let revision = 0;
  for (const unit of units) revision = await putUnit(unit, "[Service]\nExecStart=/old\n");
  await view.reaches(revision);
  const content = "[Service]\nExecStart=/new\n";
  await rollOut("web@.service", content, units, { atOnce: 1_000 });
  for (let pass = 1; pass <= 3; pass++) expect(await controller.run(leadership)).toBeUndefined();
  expect(new Set([...view.units.values()].map(({ value }) => value.content))).toEqual(
    new Set([content]),
  );
});

it("updates a global unit machine by machine, and rolls back if one fails", async () => {
  const name = "exporter.service";
  const machines = ["m1", "m2", "m3"];
  const { store, view, controller, leadership, putUnit, rollOut } = await startCluster(...machines);
  const file = (version: string) =>
    `[Service]\nExecStart=/exporter ${version}\n[X-Fleet]\nGlobal=yes\n`;
  const over = await putUnit(name, file("1"));
  await view.reaches(over);
  const versions = () =>
    machines
      .map((id) => /exporter (\w+)/.exec(fileOn(view, name, id)?.content ?? "")?.[1])
      .join(" ");
  /** Alternates controller passes and machine updates. Returns each distinct set of versions. */
  const play = async (): Promise<string[]> => {
    const seen = [versions()];
    for (let pass = 0; pass < 20; pass++) {
      let revision = 0;
      for (const id of machines) {
        const { hash, content } = fileOn(view, name, id)!;
        const active = content.includes("broken") ? "failed" : "active";
        const state = { load: "loaded", active, sub: "", mainPid: 1, restarts: 0, changedAt: 0 };
        const record = encodeRecord("state", { ...state, hash, launched: true });
        ({ revision } = await store.put(keys.state(name, id), record));
      }
      await view.reaches(revision);
      await controller.run(leadership);
      if (versions() !== seen.at(-1)) seen.push(versions());
    }
    return seen;
  };
  await rollOut(name, file("2"), [name], { given: { over, files: {} } });
  expect(await play()).toEqual(["1 1 1", "2 1 1", "2 2 1", "2 2 2"]);
  expect(view.rollouts.get(name)?.value.phase).toBe("done");
  expect(view.units.get(name)?.value.content).toBe(file("2"));

  // Roll back a completed rollout, as `flotilla rollback` does.
  const done = view.rollouts.get(name)!.value;
  const back = encodeRecord("rollout", { ...done, phase: "reverting" });
  await view.reaches((await store.put(keys.rollout(name), back)).revision);
  expect(await play()).toEqual(["2 2 2", "1 2 2", "1 1 2", "1 1 1"]);
  expect(view.units.get(name)?.value.content).toBe(file("1"));

  const given = { over: view.units.get(name)!.modRevision, files: {} };
  await rollOut(name, file("broken"), [name], { given });
  expect(await play()).toEqual(["1 1 1", "broken 1 1", "1 1 1"]);
  expect(view.rollouts.get(name)?.value).toMatchObject({
    phase: "reverted",
    reason: "exporter.service on m1 failed",
  });
});

it.for([
  [{}, "deploy"],
  [{ cause: "cluster" }, "cluster"],
])("a rollout with %j, and its revert, are the causes of a job's runs", async ([more, cause]) => {
  const name = "seed.service";
  const { store, view, controller, leadership, putUnit, rollOut } = await startCluster("m1");
  const job = (program: string) => `[Service]\nType=oneshot\nExecStart=${program}\n`;
  await putUnit(name, job("/old"));
  const origin = { run: "r", cause: "command", at: 1 };
  const desired = encodeRecord("desired", { state: "launched", run: "r", origin });
  await view.reaches((await store.put(keys.desired(name), desired)).revision);
  await rollOut(name, job("/new"), [name], more);
  await controller.run(leadership);
  expect(currentRunOf(view, name)).toMatchObject({ id: "r", cause });

  const back = encodeRecord("rollout", { ...view.rollouts.get(name).value, phase: "reverting" });
  await view.reaches((await store.put(keys.rollout(name), back)).revision);
  await controller.run(leadership);
  expect(currentRunOf(view, name)).toMatchObject({ id: "r", cause: "rollback" });
});

it("a cluster timer is healthy once the engine has activated it", async () => {
  const name = "tick.timer";
  const { store, view, controller, leadership, putUnit, rollOut } = await startCluster("m1");
  await view.reaches(await putUnit(name, "[Timer]\nOnCalendar=daily\n"));
  await rollOut(name, "[Timer]\nOnCalendar=hourly\n", [name]);
  const phase = () => view.rollouts.get(name)?.value.phase;
  await controller.run(leadership);
  await controller.run(leadership);
  expect(phase()).toBe("running");
  const launch = launchOf(view, name)!;
  await store.put(keys.timer(name), encodeRecord("timer", { launch, activatedAt: 0 }));
  await expect.poll(() => view.timers.size).toBe(1);
  await controller.run(leadership);
  expect(phase()).toBe("done");
});

it("an earlier rollout's failure does not affect the next rollout of the same file", async () => {
  const name = "web.service";
  const { store, view, controller, leadership, putUnit, rollOut } = await startCluster("m1");
  await view.reaches(await putUnit(name, "[Service]\nExecStart=/old\n"));
  await store.put(keys.schedule(name), encodeRecord("schedule", { machine: "m1", reason: "" }));
  const content = "[Service]\nExecStart=/new\n";
  const strategy = { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, canaries: 0, revert: false };
  /** Runs the controller while the unit is active with this verdict. */
  const phaseAfter = async (verdict: object): Promise<string | undefined> => {
    const facts = { load: "loaded", active: "active", sub: "", mainPid: 1, restarts: 1 };
    const state = { ...facts, changedAt: 0, readiness: "stable", ...verdict };
    const record = encodeRecord("state", { ...state, hash: unitHash(content), launched: true });
    await view.reaches((await store.put(keys.state(name, "m1"), record)).revision);
    await controller.run(leadership);
    await controller.run(leadership);
    return view.rollouts.get(name)?.value.phase;
  };
  await rollOut(name, content, [name], { strategy: { ...strategy, healthyMs: 60_000 } });
  expect(await phaseAfter({})).toBe("running");
  expect(await phaseAfter({ readiness: "serving", recovery: "begun" })).toBe("failed");
  await rollOut(name, content, [name], { strategy });
  expect(await phaseAfter({})).toBe("done");
});

it("schedules another pass for the end of the healthy period", async () => {
  const name = "web.service";
  const { store, view, controller, leadership, putUnit, rollOut } = await startCluster("m1");
  const content = "[Service]\nExecStart=/new\n";
  await view.reaches(await putUnit(name, content));
  await store.put(keys.schedule(name), encodeRecord("schedule", { machine: "m1", reason: "" }));
  const strategy = { atOnce: 1, healthyMs: 50_000, deadlineMs: 60_000, canaries: 0, revert: true };
  await rollOut(name, content, [name], { strategy });
  expect(await controller.run(leadership)).toBeUndefined();
  const state = {
    load: "loaded",
    active: "active",
    sub: "",
    mainPid: 1,
    restarts: 0,
    changedAt: 0,
  };
  const record = encodeRecord("state", { ...state, hash: unitHash(content), launched: true });
  await view.reaches((await store.put(keys.state(name, "m1"), record)).revision);
  const wait = await controller.run(leadership);
  expect(wait).toBeGreaterThan(0);
  expect(wait).toBeLessThanOrEqual(50_000);
});

it("an instance that is added meanwhile gets the new file, too", async () => {
  const { store, view, controller, leadership, putUnit, rollOut } = await startCluster();
  /** Inactive units need no health check. */
  const put = async (name: string, content: string): Promise<void> => {
    await putUnit(name, content);
    const desired = encodeRecord("desired", { state: "inactive" });
    await view.reaches((await store.put(keys.desired(name), desired)).revision);
  };
  const [old, content] = ["[Service]\nExecStart=/old\n", "[Service]\nExecStart=/new\n"];
  await put("web@1.service", old);
  await rollOut("web@.service", content, ["web@1.service"]);
  await put("web@2.service", old);
  await put("api@1.service", old);
  const fileOf = (name: string) => view.units.get(name)?.value.content;
  const fileAfterPass = async () => {
    await controller.run(leadership);
    return fileOf("web@2.service");
  };
  await expect.poll(fileAfterPass).toBe(content);
  expect(fileOf("api@1.service")).toBe(old);
  expect(view.rollouts.get("web@.service")?.value.before["web@2.service"]).toBe(unitHash(old));
});
