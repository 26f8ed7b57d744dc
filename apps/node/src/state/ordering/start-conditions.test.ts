import { withPodContainers } from "@flotilla/units/internal";
import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { PodController } from "../../features/pods/controller/pod-controller.js";
import { parseUnit, UnitModels } from "../units/unit-models.js";
import { unitHash } from "../writes/registry.js";
import { prospectOf } from "./prospects.js";
import { describeConditions, isHopeless, unmetConditions } from "./start-conditions.js";

const HEALTHY = { active: "active", readiness: "serving" };
const STARTING = { active: "active", readiness: "starting" };
const FAILED = { active: "failed", readiness: "failed", ended: "h" };
const FINISHED = { finished: true };
const NOWHERE = undefined;

/** Each state belongs to one launched instance of db@.service, and has revision 10. */
function isMet(condition: string, states: readonly (object | undefined)[], since = 0): boolean {
  const records = { units: new Map(), desired: new Map(), states: new Map(), finished: new Map() };
  const view = { ...records, isUnreadable: () => false };
  for (const [i, value] of states.entries()) {
    const name = `db@${i}.service`;
    view.units.set(name, { value: { hash: "h" } });
    view.desired.set(name, { value: { state: "launched" } });
    if (value === FINISHED) view.finished.set(name, { value: { launch: "h" } });
    else if (value) view.states.set(name, new Map([["m", { value, modRevision: 10 }]]));
  }
  const content = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nWaitFor=db@.container ${condition}\n`;
  const { model } = parseUnit("web.service", content);
  return unmetConditions(model, view, new UnitModels(), () => since).length === 0;
}

it.each([
  ["started", [NOWHERE], false],
  ["started", [{ active: "activating", sub: "preparing", mainPid: 0 }], false],
  ["started", [STARTING], true],
  ["started", [FAILED], true],
  ["healthy", [STARTING], false],
  ["healthy", [FAILED, HEALTHY], true],
  ["healthy", [], false],
  ["healthy optional", [], true],
  ["healthy optional", [FAILED], true],
  ["healthy optional", [STARTING], false],
  ["completed", [FINISHED, FAILED], false],
  ["completed", [FINISHED, FINISHED], true],
  ["completed", [], false],
])("WaitFor=… %s with %j: %s", (condition, states, expected) => {
  expect(isMet(condition, states)).toBe(expected);
});

it("disregards states from before a power loss, but not a job's recorded success", () => {
  expect(isMet("healthy", [HEALTHY], 11)).toBe(false);
  expect(isMet("completed", [FINISHED], 11)).toBe(true);
});

/** Each replica of db@.service is a desired state and the state on its machine. */
function prospectOfDatabase(...replicas: [string, object | undefined][]) {
  const records = { units: new Map(), desired: new Map(), states: new Map(), finished: new Map() };
  for (const [i, [state, value]] of replicas.entries()) {
    const name = `db@${i}.service`;
    records.units.set(name, { value: { hash: "h", content: "[Container]\nImage=db\n" } });
    records.desired.set(name, { value: { state } });
    if (value) records.states.set(name, new Map([["m", { value: { hash: "h", ...value } }]]));
  }
  const view = { ...records, schedule: new Map(), isUnreadable: () => false };
  return prospectOf({ unit: "db@.service", state: "healthy" }, view, new UnitModels());
}

const UNHEALTHY = { launched: true, restarts: 0, active: "active", readiness: "failed" };

it.each([
  [NOWHERE, "unknown"],
  [{ launched: false, active: "failed" }, "starting"],
  [{ launched: false, readiness: "failed", problem: { cause: "unloadable" } }, "failing"],
  [{ launched: true, restarts: 0, ...STARTING }, "starting"],
  [{ launched: true, restarts: 1, ...STARTING }, "failing"],
  [{ launched: true, restarts: 1, ...HEALTHY }, "starting"],
  [{ launched: true, restarts: 0, ...FAILED }, "hopeless"],
  [{ launched: true, restarts: 0, ...FAILED, ended: "h/earlier" }, "starting"],
  [UNHEALTHY, "failing"],
])("a unit with the state %j has the prospect %s", (value, expected) => {
  expect(prospectOfDatabase(["launched", value])).toBe(expected);
});

it("does not take a stopped replica for one that is starting", () => {
  const notStarted = { launched: false, active: "inactive" };
  expect(prospectOfDatabase(["launched", UNHEALTHY], ["loaded", notStarted])).toBe("failing");
  expect(prospectOfDatabase(["launched", UNHEALTHY], ["launched", notStarted])).toBe("starting");
});

it("refuses an unknown condition", () => {
  const content = "[Service]\nExecStart=/bin/true\n[X-Flotilla]\nWaitFor=db.service ready\n";
  expect(parseUnit("web.service", content).diagnostics).toMatchObject([{ severity: "error" }]);
});

describe.each(["db@.service", "db@1.service"])("a condition for %s, which is in a pod,", (unit) => {
  const DB = "db@1.service";
  const POD = "app-pod@1.service";
  const waits = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nWaitFor=${unit} healthy optional\n`;

  async function startWorld() {
    const state = await startImageState("m1");
    const { store, keys, view, models, put } = state;
    const { revision: leadership } = await store.put(keys.engine, "m1");
    const pods = new PodController({ ...state, log: pino({ level: "silent" }) });
    return {
      put,
      lead: () => pods.run(leadership),
      isStarting: () => prospectOf({ unit, state: "healthy" }, view, models) === "starting",
      async putPod(name: string, containers: string[], lines = "") {
        const files = containers.map((container) => ({
          file: `${container}@.container`,
          content: `[Container]\nImage=app\nPod=${name}@.pod\n${lines}`,
        }));
        const content = withPodContainers("[Pod]\n", files);
        await put("unit", `${name}-pod@1.service`, { content, hash: unitHash(content) });
      },
      /** A unit that ran before and one whose condition is optional must decide alike. */
      isAwaited() {
        const { model } = parseUnit("web.service", waits);
        const isUnmet = unmetConditions(model, view, models).length > 0;
        expect(isHopeless(model.flotilla.waitFor[0], view, models)).toBe(!isUnmet);
        return isUnmet;
      },
    };
  }

  it("is awaited from the pod's launch, before the container exists", async () => {
    const { put, putPod, isAwaited } = await startWorld();
    await putPod("app", ["db"]);
    expect(isAwaited()).toBe(false);
    await put("desired", POD, { state: "launched" });
    expect(isAwaited()).toBe(true);
  });

  it("is awaited from the pod's launch, while the container is still stopped", async () => {
    const { put, putPod, lead, isAwaited } = await startWorld();
    await putPod("app", ["db"]);
    await put("desired", POD, { state: "loaded" });
    await lead();
    expect(isAwaited()).toBe(false);
    await put("desired", POD, { state: "launched" });
    expect(isAwaited()).toBe(true);

    // The container is stopped by itself, and its pod stays launched.
    await lead();
    await put("desired", DB, { state: "loaded" });
    expect(isAwaited()).toBe(false);
  });

  it("counts as starting before the leader has launched the container", async () => {
    const world = await startWorld();
    await world.putPod("app", ["db"]);
    await world.put("desired", POD, { state: "loaded" });
    await world.lead();
    expect(world.isStarting()).toBe(false);
    await world.put("desired", POD, { state: "launched" });
    expect(world.isStarting()).toBe(true);
  });

  it("is awaited while the container still belongs to its previous pod", async () => {
    const { put, putPod, lead, isAwaited } = await startWorld();
    await putPod("old", ["db", "side"]);
    await put("desired", "old-pod@1.service", { state: "loaded" });
    await lead();
    await putPod("app", ["db"]);
    await put("desired", POD, { state: "launched" });
    expect(isAwaited()).toBe(false);
    await putPod("old", ["side"]);
    expect(isAwaited()).toBe(true);
  });

  it("is not awaited once the leader has left the container stopped", async () => {
    const { put, putPod, lead, isAwaited } = await startWorld();
    await putPod("app", ["db"], "StartWithPod=no\n");
    await put("desired", POD, { state: "launched" });
    await lead();
    expect(isAwaited()).toBe(false);
  });

  it("is not awaited for the sake of other containers", async () => {
    const { put, putPod, isAwaited } = await startWorld();
    await putPod("app", ["side"]);
    await put("desired", POD, { state: "launched" });
    expect(isAwaited()).toBe(false);
  });
});

it("describes a condition once if a unit and its job both have it", () => {
  const healthy = { unit: "db@.service", state: "healthy" };
  const started = { unit: "cache@.service", state: "started" };
  expect(describeConditions([healthy, started, healthy])).toBe(
    "db@.service to be healthy, cache@.service to start",
  );
});
