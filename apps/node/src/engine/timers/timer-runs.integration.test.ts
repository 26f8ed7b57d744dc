import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { describe, expect, it, onTestFinished } from "vitest";
import { unitTargets } from "../../agent/reconcile/unit-targets.js";
import { UnitReader } from "../../api/unit-info.js";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { launchOf } from "../../state/runs/launch.js";
import { runOf } from "../../state/runs/run.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { nested } from "../../state/writes/guarded-writes.js";
import { putOp, Registry } from "../../state/writes/registry.js";
import { ExitController } from "../exits/exit-controller.js";
import { decisions } from "../placement/decisions.js";
import { nextOf } from "./next-elapse.js";
import { TimerController } from "./timer-controller.js";
import { pastOf } from "./timer-past.js";

const keys = registryKeys("/flotilla/");
const MINUTE = 60_000;
const NOON = Date.parse("2026-12-17T12:00:00Z");
const [JOB, TIMER] = ["job.service", "job.timer"];
const ONESHOT = "[Service]\nType=oneshot\nExecStart=/bin/job\n";
const BESIDE_DB = `${ONESHOT}[X-Fleet]\nMachineOf=db.service\n`;
const HOURLY = "[Timer]\nOnCalendar=hourly UTC\n";

/** The leader's part is real. The test plays the machines m1 and m2, which report no runs. */
async function startCluster() {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const write = async (...success) =>
    view.reaches((await store.txn({ compare: [], success })).revision);
  const put = (key: string, value: object) => putOp(key, JSON.stringify(value));
  const remove = async (key: string) => view.reaches((await store.delete(key)).revision);
  for (const [id, role] of Object.entries({ m1: "web", m2: "files" })) {
    const texts = { id, name: id, ip: "", api: "", version: "", directoryId: id, bootId: id };
    await write(put(keys.machine(id), { ...texts, metadata: { role }, schedulable: true }));
  }
  const leadership = (await store.put(keys.engine, "m1")).revision;
  let now = NOON;
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const parts = {
    store,
    keys,
    view,
    models,
    planner,
    log: pino({ level: "silent" }),
    now: () => now,
  };
  const controllers = [new ExitController(parts), new TimerController(parts)];
  const registry = new Registry(parts);
  const machine = () => view.schedule.get(JOB)?.value.machine;
  const cluster = {
    view,
    registry,
    machine,
    launch: () => launchOf(view, JOB),
    submit: (name: string, content: string, desired = "launched") =>
      registry.putUnit(name, content, desired, { replace: true }),
    /** As a rollout does. */
    giveFile: (content: string) => write(put(keys.unit(JOB), { content, hash: "next" })),
    async place() {
      const decided = decisions(planner.current().plan().actions, parts);
      if (decided.length > 0) await write(...nested(decided));
    },
    async pass(minutes = 0) {
      now += minutes * MINUTE;
      for (let pass = 0; pass < 3; pass++) {
        for (const id of view.states.get(JOB)?.keys() ?? []) {
          if (id !== machine()) await remove(keys.state(JOB, id));
        }
        await cluster.place();
        for (const controller of controllers) await controller.run(leadership);
      }
    },
    /** Runs only the timers, as happens between two plans. */
    async elapse(minutes: number) {
      now += minutes * MINUTE;
      await controllers[1].run(leadership);
    },
    async report(active: string, times = {}) {
      const end = active === "activating" ? {} : { ended: cluster.launch() };
      const { hash } = view.units.get(JOB).value;
      const own = {
        hash,
        launched: true,
        load: "loaded",
        active,
        sub: "",
        mainPid: 0,
        restarts: 0,
      };
      const done = active === "inactive" && { done: true };
      const state = { ...own, changedAt: now, ...end, ...done, ...times };
      await write(put(keys.state(JOB, machine()), state));
    },
    shutDown: (id: string) =>
      write(put(keys.machine(id), { ...view.machines.get(id).value, schedulable: false })),
    async lose(id: string) {
      await remove(keys.state(JOB, id));
      await remove(keys.machine(id));
    },
    /** Tells whether a machine that has just booted would start the job. */
    isDueOn: (machineId: string) => {
      const target = unitTargets({ ...parts, machineId }, new Map()).get(JOB);
      return target?.launch !== undefined && !target.finished && !isRecordedEnd();
    },
    /** Writes what the engines of all earlier releases wrote for an elapse. */
    async elapseAsBefore(minutesAgo: number) {
      const launch = launchOf(view, TIMER);
      const known = view.timers.get(TIMER)?.value ?? { launch, activatedAt: now - 600 * MINUTE };
      const desired = { ...view.desired.get(JOB).value, state: "launched", run: `at-${now}` };
      const record = { ...known, elapsedAt: now - minutesAgo * MINUTE };
      await write(put(keys.timer(TIMER), record), put(keys.desired(JOB), desired));
    },
    /** The timer's last and next elapse, in minutes after noon. */
    times() {
      const record = view.timers.get(TIMER).value;
      const { timer } = models.get(TIMER, view.units.get(TIMER).value).model;
      const next = nextOf(TIMER, timer, pastOf(record, JOB, view), now);
      return [record.elapsedAt, next].map((at) => at && (at - NOON) / MINUTE);
    },
  };
  function isRecordedEnd(): boolean {
    const { launch, exit } = view.desired.get(JOB).value.lastRun ?? {};
    return exit !== undefined && launch === cluster.launch();
  }
  await cluster.submit("db.service", "[Service]\nExecStart=/bin/db\n");
  return cluster;
}

async function startJob(job: string, timer: string) {
  const cluster = await startCluster();
  await cluster.submit(JOB, job, "inactive");
  await cluster.submit(TIMER, timer);
  return cluster;
}

describe("an elapse", () => {
  it.each(["inactive", "failed"])(
    "is not repeated after a failover if it ended %s",
    async (end) => {
      const { pass, report, machine, lose, isDueOn } = await startJob(BESIDE_DB, HOURLY);
      await pass();
      await pass(60);
      expect([machine(), isDueOn("m1")]).toEqual(["m1", true]);
      await report(end);
      await pass();
      expect(isDueOn("m1")).toBe(false);
      await lose("m1");
      await pass();
      expect(isDueOn("m2")).toBe(false);
      await pass(60);
      expect(isDueOn("m2")).toBe(true);
    },
  );

  it.each([
    { done: true, expected: "succeeded" },
    { done: undefined, expected: "failed" },
  ])("of an inactive oneshot with done: $done has $expected", async ({ done, expected }) => {
    const { view, pass, report } = await startJob(ONESHOT, HOURLY);
    await pass();
    await pass(60);
    await report("inactive", { done });
    await pass();
    expect(runOf(view, JOB).type).toBe(expected);
  });

  it("is not repeated if it ends just as its machine shuts down", async () => {
    const { pass, report, shutDown, isDueOn } = await startJob(BESIDE_DB, HOURLY);
    await pass();
    await pass(60);
    await report("inactive");
    await shutDown("m1");
    await pass();
    expect(isDueOn("m2")).toBe(false);
    await pass(60);
    expect(isDueOn("m2")).toBe(true);
  });

  it("is repeated if its machine is lost during the run", async () => {
    const { pass, report, lose, isDueOn } = await startJob(BESIDE_DB, HOURLY);
    await pass();
    await pass(60);
    await report("activating");
    await lose("m1");
    await pass();
    expect(isDueOn("m2")).toBe(true);
  });

  it("is closed although its timer was destroyed meanwhile, and outlasts a new file", async () => {
    const { pass, report, registry, giveFile, isDueOn } = await startJob(BESIDE_DB, HOURLY);
    await pass();
    await pass(60);
    await registry.destroy(TIMER);
    await report("inactive");
    await pass();
    expect(isDueOn("m1")).toBe(false);
    await giveFile(`# changed\n${BESIDE_DB}`);
    await pass();
    expect(isDueOn("m1")).toBe(false);
    await registry.setDesired(JOB, "launched");
    expect(isDueOn("m1")).toBe(true);
  });

  it("begins no second run during the first", async () => {
    const { pass, report, launch, times } = await startJob(ONESHOT, HOURLY);
    await pass();
    await pass(60);
    await report("activating");
    const first = launch();
    await pass(60);
    expect([launch(), times()]).toEqual([first, [120, 180]]);
  });
});

describe("the place of a run", () => {
  it.each([
    ["[X-Fleet]\nMachineMetadata=role=files", "", "m2"],
    ["[X-Flotilla]\nMachine=m2", "", "m2"],
    ["[X-Fleet]\nMachineMetadata=role=files\nMachineOf=job.service", "", "m2"],
    ["[X-Fleet]\nMachineOf=db.service", "", "m1"],
    ["[X-Fleet]\nMachineMetadata=role=files", "MachineOf=job.timer", "m2"],
    ["[X-Fleet]\nMachineMetadata=role=files", "MachineMetadata=role=web", undefined],
    ["[X-Fleet]\nMachineID=m2", "MachineID=m1", undefined],
  ])("with %j in the timer and %j in the job is %s", async (ofTimer, ofJob, expected) => {
    const cluster = await startJob(`${ONESHOT}[X-Fleet]\n${ofJob}\n`, `${HOURLY}${ofTimer}\n`);
    // Without rules, the job would go to the other machine.
    if (expected !== "m1") await cluster.registry.destroy("db.service");
    await cluster.pass();
    await cluster.pass(60);
    expect(cluster.machine()).toBe(expected);
  });

  it("is given up in the elapse's own write, so the wrong machine never starts it", async () => {
    const cluster = await startJob(ONESHOT, `${HOURLY}[X-Fleet]\nMachineID=m1\n`);
    await cluster.registry.setDesired(JOB, "loaded");
    await cluster.pass();
    expect(cluster.machine()).toBe("m2");
    await cluster.elapse(60);
    expect(cluster.isDueOn("m2")).toBe(false);
    await cluster.pass();
    expect(cluster.isDueOn("m1")).toBe(true);
  });

  it("is a cordoned machine only if no other takes it", async () => {
    const { pass, report, machine, registry } = await startJob(ONESHOT, HOURLY);
    await pass();
    await pass(60);
    await report("inactive");
    await registry.setAvailability("m2", "cordoned", 1);
    await pass(60);
    expect(machine()).toBe("m1");
    await report("inactive");
    await registry.setAvailability("m1", "cordoned", 1);
    await pass(60);
    expect(machine()).toBe("m1");
  });
});

it("shows no timer on a draining leader, because a released CLI would wait for it", async () => {
  const { pass, view, registry } = await startJob(ONESHOT, HOURLY);
  await pass();
  const reader = new UnitReader(view, new UnitModels(), { reason: () => undefined });
  const shownOn = () => [reader.info(TIMER).target, reader.states(TIMER)[0].machine];
  expect(shownOn()).toEqual(["m1", "m1"]);
  await registry.setAvailability("m1", "draining", 1);
  expect(shownOn()).toEqual(["m2", "m2"]);
});

describe("an interval", () => {
  it("counts from a start by hand", async () => {
    const { pass, registry, times } = await startJob(ONESHOT, "[Timer]\nOnUnitActiveSec=5min\n");
    await pass();
    await pass(30);
    await registry.setDesired(JOB, "launched");
    await pass();
    await pass(5);
    expect(times()).toEqual([35, 40]);
  });

  it.for([
    { key: "OnUnitActiveSec", startedAt: 6, next: 16 },
    { key: "OnUnitInactiveSec", startedAt: 6, next: 18 },
    // The machine's clock is a day ahead.
    { key: "OnUnitActiveSec", startedAt: 1_446, next: 10 },
  ])("counts $key from a run that began without a launch at $startedAt", async (example) => {
    const timer = `[Timer]\nOnActiveSec=0\n${example.key}=10min\n`;
    const { pass, report, times } = await startJob(BESIDE_DB, timer);
    await pass();
    await pass(1);
    await report("inactive", { startedAt: NOON });
    await pass();
    await pass(7);
    await report("inactive", { startedAt: NOON + example.startedAt * MINUTE });
    await pass();
    expect(times()).toEqual([0, example.next]);
  });

  it("begins with OnBootSec= after the timer's start", async () => {
    const timer = "[Timer]\nOnBootSec=2min\nOnUnitActiveSec=5min\n";
    const { pass, times } = await startJob(ONESHOT, timer);
    await pass();
    await pass(2);
    expect(times()).toEqual([2, 7]);
  });

  it("counts from an end whose machine is lost", async () => {
    const timer = "[Timer]\nOnActiveSec=0\nOnUnitInactiveSec=10min\n";
    const { pass, report, lose, times } = await startJob(BESIDE_DB, timer);
    await pass();
    await pass(3);
    await report("inactive");
    await pass();
    await lose("m1");
    await pass(1);
    expect(times()).toEqual([0, 13]);
  });
});

describe("a timer that an earlier release has run", () => {
  it.each([
    ["OnCalendar=hourly UTC", 60],
    ["OnActiveSec=1min\nOnUnitActiveSec=30min", 30],
    ["OnActiveSec=1min\nOnUnitInactiveSec=30min", 30],
  ])("keeps its times with %j, and its run is closed", async (triggers, next) => {
    const cluster = await startJob(BESIDE_DB, `[Timer]\n${triggers}\n`);
    // The second round is that of an older manager that leads again.
    for (const start of [0, 600]) {
      await cluster.elapseAsBefore(0);
      await cluster.place();
      await cluster.report("inactive");
      const launch = cluster.launch();
      await cluster.pass(10);
      expect([cluster.launch(), cluster.times()]).toEqual([launch, [start, start + next]]);
      expect(cluster.isDueOn("m1")).toBe(false);
      await cluster.elapse(590);
    }
  });

  it("does not make up for a run that could not be placed", async () => {
    const cluster = await startJob(`${ONESHOT}[X-Fleet]\nMachineOf=job.timer\n`, HOURLY);
    await cluster.elapseAsBefore(0);
    await cluster.pass(10);
    expect(cluster.machine()).toBeUndefined();
    await cluster.pass(50);
    expect(cluster.isDueOn(cluster.machine())).toBe(true);
  });

  it("does not move a run in progress to the machine that the timer names", async () => {
    const cluster = await startJob(ONESHOT, `${HOURLY}[X-Fleet]\nMachineID=m1\n`);
    await cluster.elapseAsBefore(0);
    await cluster.place();
    await cluster.report("activating");
    await cluster.pass(10);
    expect(cluster.machine()).toBe("m2");
  });
});
