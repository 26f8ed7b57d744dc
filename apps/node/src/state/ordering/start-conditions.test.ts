import { withPodContainers } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { withPodMembers } from "../../features/pods/member-writes.js";
import { parseUnit, UnitModels } from "../units/unit-models.js";
import { Registry } from "../writes/registry.js";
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
  return unmetConditions(model, view, () => since).length === 0;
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

  async function startWorld(container: string, lines = "") {
    const state = await startImageState("m1");
    const { view } = state;
    const registry = new Registry({ ...state, store: withPodMembers(state.store, state) });
    const content = `[Container]\nImage=app\nPod=app@.pod\n${lines}`;
    const pod = withPodContainers("[Pod]\n", [{ file: `${container}@.container`, content }]);
    await registry.putUnit(POD, pod, "loaded", { replace: false });
    return {
      registry,
      /** A unit that ran before and one whose condition is optional must decide alike. */
      isAwaited() {
        const { model } = parseUnit("web.service", waits);
        const isUnmet = unmetConditions(model, view).length > 0;
        expect(isHopeless(model.flotilla.waitFor[0], view)).toBe(!isUnmet);
        return isUnmet;
      },
    };
  }

  it("is awaited from the pod's launch, until the container is stopped", async () => {
    const { registry, isAwaited } = await startWorld("db");
    expect(isAwaited()).toBe(false);
    await registry.setDesired(POD, "launched");
    expect(isAwaited()).toBe(true);
    await registry.setDesired(DB, "loaded");
    expect(isAwaited()).toBe(false);
  });

  it.each([
    ["if the container does not start with its pod", "db", "StartWithPod=no\n"],
    ["for the sake of other containers", "side", ""],
  ])("is not awaited %s", async (_, container, lines) => {
    const { registry, isAwaited } = await startWorld(container, lines);
    await registry.setDesired(POD, "launched");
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
