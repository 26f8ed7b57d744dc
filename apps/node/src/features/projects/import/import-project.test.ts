// The records are written by hand here. The harness tests the same with the real 0.7.0.
import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";
import { textOf } from "../../../state/records.js";
import { Registry } from "../../../state/writes/registry.js";
import { keyOf } from "../revisions/revision-store.js";
import { storedGroup } from "../revisions/stored-group.js";

const web = (version: number, more = {}) => service("web", { version, ...more });
const declarationOf = (world) => world.view.records.declaration.get("shop").value;
const rowsOf = async (world) =>
  (await world.revisions.list("shop")).map(({ cause, author, outcome, unconfirmed }) =>
    [cause, author, outcome, unconfirmed].filter(Boolean).join(" "),
  );

/** Stores a project as 0.7.0 does: snapshots with marks, and neither results nor verdicts. */
async function downgrade(world) {
  const { store, keys } = world;
  for (const { requested: _, result: _r, bad: _b, ...old } of await world.revisions.known("shop")) {
    const value = JSON.stringify({ unconfirmed: [], ...old, groups: old.groups.map(storedGroup) });
    await store.put(keyOf(keys, "project-revisions", "shop", old.revision), value);
    await store.delete(keyOf(keys, "project-results", "shop", old.revision));
  }
  const { running: _running, ...declaration } = declarationOf(world);
  await world.put("declaration", "shop", declaration);
  await world.remove("verdicts", "shop");
}

async function pass(world) {
  for (let ticks = 0; ticks < 3; ticks++) await world.tick();
}

it("keeps the history of 0.7.0, stores its marks as verdicts, and replaces nothing", async () => {
  const world = await startWorld();
  const broken = web(3, {
    act: "fail",
    update: { revert: false, atOnce: 1, healthyMs: 0, deadlineMs: 9_000, surge: false },
  });
  await world.up([web(1)]);
  await world.up([web(2)], { until: "created" });
  await world.up([broken]);
  await world.up([web(4)]);
  const rows = ["up admin", "up admin web", "up admin failed web", "up admin"];
  await downgrade(world);
  const files = world.files();
  const revisions = () =>
    world.store.range(keyOf(world.keys, "project-revisions", "shop"), { prefix: true });
  const { kvs } = await revisions();

  expect(await rowsOf(world)).toEqual(rows);
  await pass(world);
  expect(declarationOf(world).running).toEqual({ asOf: 4, groups: { "shop-web@.service": 4 } });
  expect(Object.keys(world.view.records.verdicts.get("shop").value.versions)).toHaveLength(4);
  expect(await rowsOf(world)).toEqual(rows);
  expect((await world.plan({ action: "up", services: [web(4)] })).settled).toBe(true);
  expect([world.files(), (await revisions()).kvs]).toEqual([files, kvs]);
});

it("concludes a deployment that a manager of 0.7.0 has accepted", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  const [record, declaration] = [world.ownership.project("shop"), declarationOf(world)];
  const { id } = await world.submit({ action: "up", services: [web(2)] });
  await world.store.delete(keyOf(world.keys, "project-revisions", "shop", 2));
  await world.put("project", "shop", { ...record, deployment: { author: "old", at: 1 } });
  const pending = {
    deployment: id,
    settings: {},
    profiles: [],
    checkpoints: { keep: 7 },
    leaving: [],
  };
  await world.put("declaration", "shop", { ...declaration, pending });

  await world.finish(id);
  expect(await rowsOf(world)).toEqual(["up admin", "up old"]);
  expect(world.ownership.project("shop")).toEqual({ ...record, revision: 2 });
  expect(declarationOf(world)).not.toHaveProperty("pending");
  expect(declarationOf(world).applied.checkpoints).toEqual({ keep: 7 });
});

it.each([
  ["done", "up admin web", { keep: 7 }],
  ["failed", "up admin failed web", {}],
])(
  "concludes a revision whose deployment is %s under a leader of 0.7.0",
  async (phase, row, policy) => {
    const world = await startWorld();
    const request = { action: "up", services: [web(1)], checkpointPolicy: { keep: 7 } };
    const { id } = await world.submit(request);
    const { value } = await world.store.get(keyOf(world.keys, "project-revisions", "shop", 1));
    // That release would show it to readers.
    expect(JSON.parse(textOf(value))).not.toHaveProperty("statement");

    await world.put("deployment", `shop/${id}`, {
      ...world.deployments.get("shop", id).record,
      phase,
    });
    await pass(world);
    expect([await rowsOf(world), declarationOf(world).applied.checkpoints]).toEqual([
      [row],
      policy,
    ]);
    expect(declarationOf(world).running.asOf).toBe(1);
  },
);

it("imports a file that is written directly as one revision", async () => {
  const world = await startWorld();
  await world.up([web(1)]);
  const { unit, content } = web(2);
  await new Registry(world).putUnit(unit, content, "inactive", { replace: true });
  await pass(world);
  await pass(world);
  const stored = await world.revisions.stored("shop");
  expect(stored.map(({ cause }) => cause)).toEqual(["up", "found"]);
});
