import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../state/keys.js";
import { encodeRecord } from "../state/records.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { putOp, unchanged } from "../state/writes/registry.js";
import { commit } from "./commit.js";

const keys = registryKeys("/flotilla/");
const launch = (unit) => [
  putOp(keys.desired(unit), encodeRecord("desired", { state: "launched" })),
];

async function lead() {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const leadership = (await store.put(keys.engine, "m1")).revision;
  await view.reaches(leadership);
  return { store, view, leadership, context: { store, keys, view } };
}

it("shows a write in the view, and applies its conditions", async () => {
  const { view, context, leadership } = await lead();
  const write = {
    compare: [unchanged(keys.desired("a.service"), 0)],
    success: launch("a.service"),
  };
  expect((await commit(context, leadership, write)).succeeded).toBe(true);
  expect(view.desired.has("a.service")).toBe(true);
  expect((await commit(context, leadership, write)).succeeded).toBe(false);
});

it("refuses the write of an earlier term, even if the same machine leads again", async () => {
  const { store, view, context, leadership } = await lead();
  await store.delete(keys.engine);
  await store.put(keys.engine, "m1");
  await commit(context, leadership, { success: launch("a.service") });
  expect(view.desired.has("a.service")).toBe(false);
});

it("applies only one of two exclusive writes that were decided from the same view", async () => {
  const { view, context, leadership } = await lead();
  const write = (unit) => commit(context, leadership, { success: launch(unit), isExclusive: true });
  await Promise.all([write("a.service"), write("b.service")]);
  expect(view.desired.size).toBe(1);
});
