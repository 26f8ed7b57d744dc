import { withPodContainers } from "@flotilla/units/internal";
import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { PodController } from "../../features/pods/controller.js";
import { withPodMembers } from "../../features/pods/member-writes.js";
import { runOf, startsAgain } from "../../state/runs/run.js";
import { requestOp } from "../../state/writes/registry.js";
import { ExitController } from "./exit-controller.js";

const UNIT = "shop-app@1.service";
const launch = "hash/run";
const FAILED = { code: 3, failed: true };

async function withContainer(sections: string) {
  const state = await startImageState("m1");
  const { store, keys, view, put } = state;
  const content = `[Container]\nImage=localhost/app\n${sections}\n`;
  await put("unit", UNIT, { content, hash: "hash" });
  await put("desired", UNIT, { state: "launched", run: "run" });
  await put("schedule", UNIT, { machine: "m1", reason: "" });
  const { revision: leadership } = await store.put(keys.engine, "m1");
  const controller = new ExitController({ ...state, log: pino({ level: "silent" }) });
  /** Publishes a state, and then loses it with its machine. Returns the run that the cluster keeps. */
  async function report(more: object) {
    const common = { hash: "hash", launched: true, load: "loaded", restarts: 0, changedAt: 0 };
    await put("state", `${UNIT}/m1`, { ...common, sub: "dead", mainPid: 0, ...more });
    await controller.run(leadership);
    await view.reaches((await store.delete(keys.state(UNIT, "m1"))).revision);
    return view.desired.get(UNIT).value.lastRun;
  }
  return { view, put, content, report };
}

it("keeps the failure of a service until another version is deployed", async () => {
  const { view, put, content, report } = await withContainer(
    "[X-Compose]\nProject=shop\nService=app",
  );
  const run = { launch, exit: FAILED };
  expect(await report({ active: "failed", ended: launch, run })).toEqual(run);
  expect(runOf(view, UNIT)).toEqual({ type: "failed", launch, repeats: "never" });
  await put("unit", UNIT, { content, hash: "earlier" });
  expect(await report({ hash: "earlier", active: "active" })).toEqual({ launch });
});

const IN_POD = "Pod=shop-app@.pod\n[X-Compose]\nProject=shop\nService=app";

it.each([
  ["inactive", { code: 0, failed: false }, { type: "succeeded", as: "command" }],
  ["failed", FAILED, { type: "failed", repeats: "never" }],
])("keeps the exit of a pod's container that is %s", async (active, exit, expected) => {
  const { view, report } = await withContainer(IN_POD);
  const run = { launch, exit };
  expect(await report({ active, ended: launch, run })).toEqual(run);
  expect(runOf(view, UNIT)).toEqual({ ...expected, launch });
  // Its next machine has only loaded it so far.
  expect(await report({ active: "inactive", launched: false })).toEqual(run);
  // `flotilla restart` runs it again.
  expect(await report({ active: "active", run: { launch } })).toEqual({ launch });
});

it("keeps the start of a one-off, but not that of an earlier run", async () => {
  const { report } = await withContainer("[X-Compose]\nFormat=2");
  expect(await report({ active: "active", run: { launch: "hash/earlier" } })).toBeUndefined();
  expect(await report({ active: "active", run: { launch } })).toEqual({ launch });
});

it("lets a one-off that has succeeded be started again", async () => {
  const { view, report } = await withContainer("Label=flotilla.one-off=yes");
  const run = { launch, exit: { code: 0, failed: false } };
  await report({ active: "inactive", ended: launch, done: true, run });
  expect(startsAgain(runOf(view, UNIT))).toBe(true);
});

it("keeps the end of a one-off whose container never ran", async () => {
  const { report } = await withContainer("Label=flotilla.one-off=yes");
  expect(await report({ active: "failed", ended: launch, notStarted: launch })).toEqual({ launch });
});

it("records a pod's run so that its containers take it for no request to start", async () => {
  const plain = await startImageState("m1");
  const state = { ...plain, store: withPodMembers(plain.store, plain) };
  const { store, keys, view, put } = state;
  const pod = "shop-app-pod@1.service";
  const content = withPodContainers("[Pod]\n[X-Compose]\nProject=shop\nService=app\n", [
    { file: "shop-app@.container", content: "[Container]\nImage=app\nPod=shop-app@.pod\n" },
  ]);
  await put("unit", pod, { content, hash: "hash" });
  await put("desired", pod, { state: "launched", run: "run" });
  await put("desired", UNIT, { state: "loaded" });
  await put("schedule", pod, { machine: "m1", reason: "" });
  const { revision: leadership } = await store.put(keys.engine, "m1");
  const controller = new ExitController({ ...state, log: pino({ level: "silent" }) });
  const running = { load: "loaded", active: "active", sub: "running", mainPid: 7, restarts: 0 };
  const report = { ...running, hash: "hash", launched: true, changedAt: 0, run: { launch } };
  await put("state", `${pod}/m1`, report);
  const pods = new PodController({ ...state, log: pino({ level: "silent" }) });
  // The container's record is of an earlier release, and has no ID at first.
  for (const one of [controller, pods]) await one.run(leadership);
  const [whole, own] = [view.desired.get(pod), view.desired.get(UNIT)];
  expect(whole.value.lastRun).toEqual({ launch });
  expect(own.value).toEqual({ state: "loaded", follows: "launched/run/" });
  // A record without the ID is judged by the revisions.
  expect(own.modRevision).toBeGreaterThanOrEqual(whole.modRevision);
  // A store that was restored from a backup has other revisions.
  await put("desired", pod, whole.value);
  await pods.run(leadership);
  expect(view.desired.get(UNIT).value.state).toBe("loaded");
  await view.reaches(
    (
      await store.txn({
        compare: [],
        success: [requestOp(state, pod, "launched", { cause: "command" })],
      })
    ).revision,
  );
  await pods.run(leadership);
  expect(view.desired.get(UNIT).value.state).toBe("launched");
});

it("keeps the jobs that a plain unit has started, also if its next machine reports none", async () => {
  const { report } = await withContainer("[X-Compose]\nProject=shop\nService=app");
  const jobs = { "migrate.service": { hash: "hash" } };
  expect(await report({ active: "active", run: { launch, jobs } })).toEqual({ launch, jobs });
  expect(await report({ active: "active", run: { launch } })).toEqual({ launch, jobs });

  const plain = await withContainer("");
  expect(await plain.report({ active: "active", run: { launch, jobs } })).toEqual({ launch, jobs });
});
