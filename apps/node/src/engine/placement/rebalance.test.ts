import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished, vi } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { encodeRecord } from "../../state/records.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { unitHash } from "../../state/writes/registry.js";
import { rebalance } from "./rebalance.js";

const keys = registryKeys("/flotilla/");

/** Starts a cluster with four units on m2, and 36 on m1. */
async function startCluster(content: string) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  for (const id of ["m1", "m2"]) {
    const of = { name: id, ip: "127.0.0.1", metadata: {}, api: "", version: "", directoryId: id };
    const record = { id, ...of, bootId: id, schedulable: true };
    await store.put(keys.machine(id), encodeRecord("machine", record));
  }
  for (let i = 0; i < 40; i++) {
    const unit = `unit-${i}.service`;
    await store.put(keys.unit(unit), encodeRecord("unit", { content, hash: unitHash(content) }));
    await store.put(keys.desired(unit), encodeRecord("desired", { state: "launched" }));
    const machine = i < 4 ? "m2" : "m1";
    await store.put(keys.schedule(unit), encodeRecord("schedule", { machine, reason: "" }));
  }
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await view.reaches(1);
  const models = new UnitModels();
  return { store, keys, view, models, planner: new ClusterPlanner(view, models) };
}

const { signal } = new AbortController();

it("moves no job while it runs", async () => {
  const content = "[Service]\nType=oneshot\nExecStart=/bin/sleep 9\n";
  const context = await startCluster(content);
  const { store, view } = context;
  const running = { hash: unitHash(content), launched: true, load: "loaded", active: "activating" };
  const state = { ...running, sub: "start", mainPid: 7, restarts: 0, changedAt: 0 };
  // The last one has not begun.
  for (let i = 4; i < 39; i++) {
    const key = keys.state(`unit-${i}.service`, "m1");
    await view.reaches((await store.put(key, encodeRecord("state", state))).revision);
  }
  const { moves } = await rebalance(100, context, signal);
  expect(moves.map(({ unit }) => unit)).toEqual(["unit-39.service"]);
});

it("moves units off the fullest machine, and returns at once if already balanced", async () => {
  const context = await startCluster("[Service]\nExecStart=/bin/sleep 9\n");
  const { store, view } = context;
  const { moves } = await rebalance(100, context, signal);
  expect(moves).toHaveLength(16);
  expect(new Set(moves.map(({ from, to }) => `${from} ${to}`))).toEqual(new Set(["m1 m2"]));
  for (const { unit, to: machine } of moves) {
    await store.put(keys.schedule(unit), encodeRecord("schedule", { machine, reason: "" }));
  }
  await expect.poll(() => view.schedule.size).toBe(40);
  // The view does not watch this key.
  await store.put("/elsewhere", "");
  const reaches = vi.spyOn(view, "reaches");
  expect(await rebalance(100, context, signal)).toEqual({ moves: [] });
  expect(reaches).not.toHaveBeenCalled();
});
