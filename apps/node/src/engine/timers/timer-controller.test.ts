import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord } from "../../state/records.js";
import { launchOf } from "../../state/runs/launch.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { unitHash } from "../../state/writes/registry.js";
import { TimerController } from "./timer-controller.js";

const keys = registryKeys("/flotilla/");
const MINUTE = 60_000;

/** A timer that starts job.service at once, and again ten minutes after that has ended. */
async function startTimer() {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const put = async (name: string, content: string): Promise<void> => {
    await store.put(keys.desired(name), encodeRecord("desired", { state: "launched" }));
    const record = encodeRecord("unit", { content, hash: unitHash(content) });
    await view.reaches((await store.put(keys.unit(name), record)).revision);
  };
  await put("job.service", "[Service]\nExecStart=/bin/job\n");
  await put("job.timer", "[Timer]\nOnActiveSec=0\nOnUnitInactiveSec=10min\n");
  const leadership = (await store.put(keys.engine, "m1")).revision;
  let now = Date.parse("2026-12-17T12:00:00Z");
  const log = pino({ level: "silent" });
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const controller = new TimerController({
    store,
    keys,
    view,
    models,
    planner,
    log,
    now: () => now,
  });
  let seen = launchOf(view, "job.service");
  return {
    /** Advances the clock and returns whether the timer elapsed again. */
    async elapsesAfter(minutes: number): Promise<boolean> {
      now += minutes * MINUTE;
      for (let pass = 0; pass < 3; pass++) await controller.run(leadership);
      const before = seen;
      seen = launchOf(view, "job.service");
      return seen !== before;
    },
    /** Publishes the job's state from a machine whose clock is off by `clock` minutes. */
    async report(active: string, { ended, clock = 0 }: { ended: boolean; clock?: number }) {
      const changedAt = now + clock * MINUTE;
      const state = { load: "loaded", active, sub: "", mainPid: 0, restarts: 0, changedAt };
      const own = { hash: "", launched: true, ...state, ...(ended ? { ended: seen ?? "" } : {}) };
      const { revision } = await store.put(
        keys.state("job.service", "m1"),
        encodeRecord("state", own),
      );
      await view.reaches(revision);
    },
  };
}

it("goes on after a run that failed, and counts from its end", async () => {
  const { elapsesAfter, report } = await startTimer();
  expect(await elapsesAfter(0)).toBe(true);
  await report("active", { ended: false });
  expect(await elapsesAfter(60)).toBe(false);
  await report("failed", { ended: true });
  expect(await elapsesAfter(9)).toBe(false);
  expect(await elapsesAfter(1)).toBe(true);
  // The published state still belongs to the previous run.
  expect(await elapsesAfter(60)).toBe(false);
});

it.each([-30, 30])("continues if the unit's machine has a clock %i minutes off", async (clock) => {
  const { elapsesAfter, report } = await startTimer();
  expect(await elapsesAfter(0)).toBe(true);
  await report("inactive", { ended: true, clock });
  expect(await elapsesAfter(9)).toBe(false);
  expect(await elapsesAfter(1)).toBe(true);
});

it("goes on after an engine whose clock was ahead", async () => {
  const { elapsesAfter, report } = await startTimer();
  expect(await elapsesAfter(60)).toBe(true);
  await report("inactive", { ended: true });
  expect(await elapsesAfter(-60)).toBe(false);
  expect(await elapsesAfter(9)).toBe(false);
  expect(await elapsesAfter(1)).toBe(true);
});
