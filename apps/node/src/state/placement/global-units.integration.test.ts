import { startStore } from "@flotilla/kv";
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../keys.js";
import { encodeRecord } from "../records.js";
import { UnitModels } from "../units/unit-models.js";
import { ClusterView } from "../view/cluster-view.js";
import { deleteOp, putOp, unitHash } from "../writes/registry.js";
import { ClusterPlanner } from "./cluster-planner.js";

const keys = registryKeys("/flotilla/");
const MACHINES = ["m1", "m2"];

const change = fc.record({
  name: fc.constantFrom("a.service", "b.service", "c.service", "d.service"),
  options: fc.option(
    fc.subarray(["Global=true", "Conflicts=a.*", "Conflicts=d.*", "MachineMetadata=id=m1"]),
  ),
  state: fc.constantFrom("launched", "launched", "loaded", "inactive"),
  machine: fc.option(fc.constantFrom(...MACHINES), { freq: 2 }),
});

it("finds the same global units as the scheduler of the whole cluster", async () => {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  for (const id of MACHINES) {
    const of = { name: id, ip: "", api: "", version: "", directoryId: id, bootId: id };
    const record = { id, ...of, metadata: { id }, schedulable: true };
    await store.put(keys.machine(id), encodeRecord("machine", record));
  }
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const planner = new ClusterPlanner(view, new UnitModels());
  let found = 0;
  for (const { name, options, state, machine } of await fc.sample(change, {
    seed: 1,
    numRuns: 200,
  })) {
    const content = `[Service]\nExecStart=/bin/true\n[X-Fleet]\n${options?.join("\n")}`;
    const unit = encodeRecord("unit", { content, hash: unitHash(content) });
    const place = machine && encodeRecord("schedule", { machine, reason: "" });
    const success = [
      options ? putOp(keys.unit(name), unit) : deleteOp(keys.unit(name)),
      putOp(keys.desired(name), encodeRecord("desired", { state })),
      place ? putOp(keys.schedule(name), place) : deleteOp(keys.schedule(name)),
    ];
    await view.reaches((await store.txn({ compare: [], success })).revision);
    for (const id of [...MACHINES, "absent"]) {
      expect(planner.globalUnits(id)).toEqual(planner.current().globalUnits(id));
      found += planner.globalUnits(id).length;
    }
  }
  expect(found).toBeGreaterThan(50);
});
