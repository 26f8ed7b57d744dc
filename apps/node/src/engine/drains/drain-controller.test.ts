import { expect, it } from "vitest";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import type { StateRecord } from "../../state/records.js";
import { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unitHash } from "../../state/writes/registry.js";
import { DrainController } from "./drain-controller.js";

const NOW = 10_000_000;
const HOUR = 3_600_000;

/** Number of moves that a drain counts as in progress, given this unit state on the new machine. */
async function moving(
  state: Partial<StateRecord>,
  content = "",
  beside: Readonly<Record<string, Partial<StateRecord>>> = {},
): Promise<number> {
  return (await movingLater(state, content, beside)).first;
}

/** The same count, now and an hour later. */
async function movingLater(
  state: Partial<StateRecord>,
  content = "",
  beside: Readonly<Record<string, Partial<StateRecord>>> = {},
): Promise<{ first: number; later: number }> {
  const name = "web.service";
  const file = `[Service]\nExecStart=/web\n${content}`;
  const hash = unitHash(file);
  const of = { load: "loaded", active: "active", sub: "running", mainPid: 1, restarts: 0 };
  const known = { hash, launched: true, ...of, changedAt: NOW };
  const record = <T>(value: T) => ({ value, createRevision: 1, modRevision: 1 });
  const view: Partial<Record<keyof ClusterView, unknown>> = {
    machines: new Map([["m1", record({ availability: "draining" })]]),
    units: new Map([[name, record({ content: file, hash })]]),
    desired: new Map([[name, record({ state: "launched" })]]),
    schedule: new Map([[name, record({ machine: "m2" })]]),
    states: new Map(
      Object.entries({ ...beside, [name]: state }).map(([unit, its]) => {
        return [unit, new Map([["m2", record({ ...known, ...its })]])];
      }),
    ),
    rollouts: new Map(),
    finished: new Map(),
    isUnreadable: () => false,
    scheduledOn: () => new Set(["next.service"]),
  };
  const counts: number[] = [];
  const scheduler = {
    drain: (_: number, count: number) => {
      counts.push(count);
      return [];
    },
  };
  const controller = new DrainController({
    view: view as unknown as ClusterView,
    planner: { current: () => scheduler } as unknown as ClusterPlanner,
    models: new UnitModels(),
    successors: { ofMoves: () => ({ type: "ready" }) },
    carryOut: async () => undefined,
    now: () => NOW + counts.length * HOUR,
  });
  await controller.run(1);
  await controller.run(1);
  const [first = Number.NaN, later = Number.NaN] = counts;
  return { first, later };
}

it("waits until a moved unit is active and healthy", async () => {
  expect(await moving({ launched: false, active: "inactive" })).toBe(1);
  expect(await moving({ active: "inactive" })).toBe(1);
  expect(await moving({ active: "activating", sub: "start" })).toBe(1);
  expect(await moving({ health: "starting" })).toBe(1);
  expect(await moving({ health: "healthy" })).toBe(0);
  expect(await moving({})).toBe(0);
});

it("is not blocked by a failed unit or a long-running oneshot", async () => {
  expect(await moving({ active: "failed", ended: "x" })).toBe(0);
  expect(await moving({ active: "activating", sub: "auto-restart", readiness: "failed" })).toBe(0);
  expect(await moving({ active: "activating", sub: "start" }, "Type=oneshot\n")).toBe(0);
  expect(await moving({ active: "inactive", ended: "x" })).toBe(0);
});

it("is blocked only temporarily by a unit that never becomes healthy or never starts", async () => {
  const held = { first: 1, later: 0 };
  expect(await movingLater({ health: "starting" })).toEqual(held);
  expect(await movingLater({ launched: false, active: "inactive", changedAt: 0 })).toEqual(held);
  expect(await moving({ health: "starting", changedAt: NOW - HOUR })).toBe(0);
});

it("is not blocked by a unit that waits for a long-running job on its machine", async () => {
  const waiting = { active: "inactive", changedAt: 0 };
  const after = "[Unit]\nAfter=work.service\n";
  const beside = (active: string) => ({ "work.service": { active, sub: "start" } });
  expect(await moving(waiting, after, beside("activating"))).toBe(0);
  expect(await moving(waiting, after, beside("active"))).toBe(1);
});

it("is not held up by a unit whose start was refused", async () => {
  const requires = "[Unit]\nRequires=docker.service\n";
  const missing = { launched: false, active: "inactive", notStarted: "missing" };
  expect(await moving(missing, requires)).toBe(0);
  expect(await moving({ active: "inactive", notStarted: "dependency" }, requires)).toBe(0);
});
