import { pino } from "pino";
import { expect, it } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { modelOf, tieOf } from "../../../state/placement/ties.js";
import { MoveController } from "../controller/move-controller.js";
import { planMove } from "../controller/plan-move.js";
import { wouldStayBehind } from "./warming.js";

/** web runs on m2 with two plain volumes. */
async function start() {
  const cluster = { ...(await startBackupState()), log: pino({ level: "silent" }) };
  const { view, models, store, keys } = cluster;
  await cluster.unit("web", "Volume=uploads:/uploads\nVolume=cache:/cache");
  const { revision: leadership } = await store.put(keys.engine, '"m1"');
  const plan = () => planMove(cluster, { units: [], volumes: ["uploads"] }, "m3", { force: true });

  async function runsAfterStep(hasImages = true): Promise<boolean> {
    await new MoveController(cluster, {
      ofVolumeMove: () => ({ type: hasImages ? "ready" : "preparing" }),
    }).run(leadership);
    return tieOf(modelOf("web.service", view, models), view).machine === "m2";
  }
  return { ...cluster, plan, runsAfterStep };
}

it("stops a unit only when the target has its image and precopies of all its volumes", async () => {
  const { plan, put, runsAfterStep } = await start();
  const move = plan();
  const report = ({ name, previous }, precopied) =>
    put("volumeCopy", `${name}@${previous.id}/m2`, { precopied });
  const [first, second] = move.volumes;
  await put("volumeMove", "1", move);
  expect(await runsAfterStep()).toBe(true);

  await report(first, first.id);
  await report(second, "0000000000000000");
  expect(await runsAfterStep()).toBe(true);

  await report(second, second.id);
  expect(await runsAfterStep(false)).toBe(true);
  expect(await runsAfterStep()).toBe(false);
});

it("copies in one pass if no unit runs", async () => {
  const { plan, put, remove } = await start();
  await put("desired", "web.service", { state: "inactive" });
  await remove("schedule", "web.service");
  expect(plan().warming).toBeUndefined();
});

it("lets no unit create a volume that the warming move lacks", async () => {
  const { plan, put, view } = await start();
  const mayStart = (...volumes) =>
    !wouldStayBehind(view, { units: ["web.service"], volumes }, "m2");
  expect(mayStart("anonymous")).toBe(true);

  const move = plan();
  const unused = { name: "unused", id: "0000000000000000", fetch: false };
  await put("volumeMove", "1", { ...move, volumes: [...move.volumes, unused] });
  expect(mayStart("uploads", "cache")).toBe(true);
  expect([mayStart("anonymous"), mayStart("uploads", "unused")]).toEqual([false, false]);
});
