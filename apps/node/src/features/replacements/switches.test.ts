import { parseUnitName } from "@flotilla/units";
import { describe, expect, it } from "vitest";
import { service, startWorld } from "../../../test/support/deployment-world.js";
import { ReplacementController } from "../../engine/replacements/replacement-controller.js";
import { RolloutController } from "../../engine/rollouts/rollout-controller.js";
import { newRollout } from "../../state/rollouts/new-rollout.js";
import { isBeingReplaced } from "../../state/rollouts/replacements.js";
import { replicasOf } from "../../state/rollouts/surge.js";
import { instancesOf } from "../../state/units/instances.js";
import { DEFAULT_UPDATE } from "../deployments/plan/project-state.js";

const TEMPLATE = "shop-web@.service";
const WEB = "shop-web@1.service";
const EXTRA = "shop-web@2.service";
const NO_REQUESTS = { takeRequests: () => new Map() };

/** A deployed service whose machine has announced a move. The test plays the machines. */
async function startMove({ surge = false, extraOf = TEMPLATE, newLines = "", leads = true } = {}) {
  const world = await startWorld();
  const { view, put, clock } = world;
  const update = { ...DEFAULT_UPDATE, surge };
  await world.up([service("web", { update }), service("api", { update })]);
  const healthy = view.states.get(WEB).get("m1").value;
  const report = async (unit: string, state: object) => {
    await put("schedule", unit, { machine: "m1", reason: "" });
    await put("state", `${unit}/m1`, { ...healthy, startedAt: 2, ...state });
  };
  await report(WEB, { startedAt: 1 });
  if (newLines) {
    await put("unit", WEB, { content: service("web", { lines: newLines }).content, hash: "new" });
  }
  await put("replacement", `${WEB}/m1`, {
    cause: "move",
    startedAt: 1,
    extraOf,
    awaitsExtra: true,
  });

  /** Each call has a new controller, as after a change of leader. */
  async function lead(seconds: number) {
    const controller = new ReplacementController({ ...world, successors: NO_REQUESTS });
    for (let second = 0; second <= seconds; second++) {
      await controller.run(world.leadership());
      clock.ms += 1_000;
    }
  }
  if (leads) await lead(0);
  return { ...world, report, lead, record: () => view.records.replacement.get(`${WEB}/m1`)?.value };
}

it("keeps an extra instance from before the stop until the successor is healthy", async () => {
  const { view, report, lead, record } = await startMove({ surge: true });
  await report(EXTRA, { health: "starting" });
  await lead(20);
  expect(record().awaitsExtra).toBe(true);
  expect(replicasOf(TEMPLATE, view)).toEqual([WEB]);

  await report(EXTRA, {});
  await lead(1);
  expect(record().awaitsExtra).toBe(false);

  for (const state of [{ startedAt: 1, active: "failed" }, { health: "starting" }]) {
    await report(WEB, state);
    await lead(20);
    expect([isBeingReplaced(view, WEB), view.units.has(EXTRA)]).toEqual([true, true]);
  }
  await report(WEB, {});
  await lead(1);
  expect([record(), view.units.has(EXTRA)]).toEqual([undefined, false]);
});

it.each([
  ["fails", { active: "failed" }],
  ["gets no machine", undefined],
])("stops first if the extra instance %s", async (_, state) => {
  const { view, report, lead, record } = await startMove({ surge: true });
  if (state) await report(EXTRA, state);
  await lead(5);
  expect([record().awaitsExtra, view.units.has(EXTRA)]).toEqual([false, false]);
});

it.each([
  ["a stop-first service", {}],
  ["a file that has just got a volume", { surge: true, newLines: "Volume=data:/data" }],
  ["another unit's template", { surge: true, extraOf: "shop-api@.service" }],
])("starts no extra instance of %s", async (_, options) => {
  const { view, record } = await startMove(options);
  expect([record().awaitsExtra, view.records.extraInstance.size]).toEqual([false, 0]);
});

describe("a move during a rollout", () => {
  async function startBoth() {
    const world = await startMove({ surge: true, leads: false });
    const { view, put, report } = world;
    const strategy = { ...DEFAULT_UPDATE, healthyMs: 0, canaries: 0, surge: true };
    const { content } = service("web", { version: 2 });
    const rollout = newRollout(parseUnitName(TEMPLATE), content, strategy, view);
    await put("rollout", TEMPLATE, rollout);
    const controller = new RolloutController({ ...world, successors: undefined });
    return {
      ...world,
      rollOut: () => controller.run(world.leadership()).then(() => world.lead(0)),
      serve: (unit: string) => report(unit, { hash: view.units.get(unit).value.hash }),
      isUpdated: (unit: string) => view.units.get(unit).value.hash === rollout.hash,
      extras: () => instancesOf(TEMPLATE, view).filter((unit) => unit !== WEB),
      phase: () => view.rollouts.get(TEMPLATE).value.phase,
    };
  }

  it("shares the rollout's extra instance, which outlasts the rollout", async () => {
    const { view, rollOut, lead, serve, extras, record, phase } = await startBoth();
    await rollOut();
    await lead(2);
    expect([extras(), record().awaitsExtra]).toEqual([[EXTRA], true]);

    await serve(EXTRA);
    await lead(2);
    expect([extras(), record().awaitsExtra]).toEqual([[EXTRA], false]);

    await rollOut();
    await serve(WEB);
    await rollOut();
    expect([phase(), extras(), replicasOf(TEMPLATE, view)]).toEqual(["done", [EXTRA], [WEB]]);
    await lead(1);
    expect(extras()).toEqual([]);
  });

  it("leaves the shared instance to a rollout that still needs it", async () => {
    const { view, rollOut, lead, serve, extras, phase } = await startBoth();
    await rollOut();
    await serve(EXTRA);
    await lead(2);
    await serve(WEB);
    await lead(1);
    expect([view.records.replacement.size, extras()]).toEqual([0, [EXTRA]]);

    await rollOut();
    await serve(WEB);
    await rollOut();
    expect([phase(), extras()]).toEqual(["done", []]);
  });

  it("keeps its own extra instance, and the rollout waits for its turn", async () => {
    const { rollOut, lead, serve, extras, isUpdated } = await startBoth();
    await lead(0);
    await serve(EXTRA);
    await rollOut();
    expect([extras(), isUpdated(EXTRA), isUpdated(WEB)]).toEqual([[EXTRA], false, false]);

    await serve(WEB);
    await lead(1);
    await rollOut();
    expect([extras().map(isUpdated), isUpdated(WEB)]).toEqual([[true], false]);
  });
});

it("keeps an extra instance that a user has scaled up to", async () => {
  const { view, put, lead } = await startMove({ surge: true });
  await put("desired", EXTRA, { state: "launched", run: "scaled" });
  await lead(5);
  expect(replicasOf(TEMPLATE, view)).toEqual([WEB, EXTRA]);
});

it.each([
  ["a crash", 0, (world) => world.report(WEB, { active: "activating", sub: "auto-restart" })],
  ["a stop", 0, (world) => world.put("desired", WEB, { state: "loaded" })],
  ["the loss of the machine", 60, (world) => world.remove("state", `${WEB}/m1`)],
  ["a start that hangs", 300, (world) => world.report(WEB, { health: "starting" })],
])("ends after %s in %i s", async (_, seconds, happen) => {
  const world = await startMove();
  await happen(world);
  await world.lead(seconds - 1);
  expect(world.record()).toBeDefined();
  await world.lead(seconds);
  expect(world.record()).toBeUndefined();
});

it("lasts for as long as the unit's data is being copied", async () => {
  const { put, remove, lead, record } = await startMove();
  await put("volumeMove", "1", { to: "m2", units: [WEB], volumes: [] });
  await remove("state", `${WEB}/m1`);
  await lead(400);
  expect(record()).toBeDefined();
});
