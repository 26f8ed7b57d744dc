import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished } from "vitest";
import { ClusterView } from "./cluster-view.js";
import { registryKeys } from "./keys.js";

it("reaches a revision that changed nothing in the cluster", async () => {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys: registryKeys("/flotilla/") });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await view.reaches(1);
  const { revision } = await store.put("/elsewhere", "");
  // Rejects when it has to wait for somebody else's change.
  const both = Promise.all([view.reaches(revision), view.reaches(revision)]);
  await expect(both).resolves.toHaveLength(2);
});
