import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { keptFailovers } from "./lost-writes.js";

it("keeps an old failover until its lost writes are acknowledged", async () => {
  const { view, put } = await startImageState("m1");
  const lossless = (at) => ({ at, from: "m1", to: "m2", lossMs: 0 });
  const lossy = (at) => ({ ...lossless(at), snapshotAt: at - 1, lossMs: 1 });
  const failovers = [...[80, 70, 60, 50, 40, 30].map(lossless), lossy(20), lossy(10)];
  const kept = () => keptFailovers(view, "db", failovers).map(({ at }) => at);
  expect(kept()).toEqual([80, 70, 60, 50, 40, 20, 10]);

  const id = "volume-writes-lost:db:20";
  await put("acceptedFinding", "a", { id, digest: "", author: "admin", at: 90 });
  expect(kept()).toEqual([80, 70, 60, 50, 40, 10]);
});
