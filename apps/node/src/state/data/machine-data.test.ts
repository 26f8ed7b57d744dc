import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../test/support/image-state.js";
import { sideEffectsOf } from "../../api/plan-side-effects.js";
import { ClusterPlanner } from "../placement/cluster-planner.js";
import { RestartGrace } from "../placement/restart-grace.js";
import { MachineData } from "./machine-data.js";

const CONTAINER = "[Container]\nImage=localhost/web\n";
const SERVICE = "[Service]\nExecStart=/bin/sleep 9\n";
const COPY = "0".repeat(16);

/** The units are placed on m2, and `cache` has data in an anonymous volume. */
async function setUp(units: Record<string, string>, ...machines: string[]) {
  const state = await startImageState(...machines);
  const { put } = state;
  for (const [name, content] of Object.entries(units)) {
    const unit = `${name}.service`;
    await put("unit", unit, { content, hash: name });
    await put("desired", unit, { state: "launched" });
    await put("schedule", unit, { machine: "m2", reason: "" });
    if (!machines.includes("m2")) continue;
    await put("state", `${unit}/m2`, {
      hash: name,
      launched: true,
      load: "loaded",
      active: "active",
      sub: "running",
      mainPid: 1,
      restarts: 0,
      changedAt: 0,
    });
  }
  await put("volumeCopy", `anon@${COPY}/m2`, { unit: "cache.service", destination: "/data" });
  return state;
}

it("shortens the restart grace only for units that are known to have no data", async () => {
  const units = {
    web: CONTAINER,
    disposable: `${SERVICE}[X-Flotilla]\nSticky=no`,
    plain: SERVICE,
  };
  const { view, models, put } = await setUp(units, "m1");
  let time = 0;
  const grace = new RestartGrace(view, { graceMs: 120_000, ttlMs: 3_000, now: () => time });
  await put("desired", "other.service", { state: "inactive" });
  const planner = new ClusterPlanner(view, models, undefined, grace);
  const movedAt = (ms: number): string[] => {
    time = ms;
    const { actions } = planner.current().plan();
    return actions.flatMap(({ type, unit }) => (type === "schedule" ? unit : [])).sort();
  };
  expect(movedAt(14_000)).toEqual([]);
  expect(movedAt(15_000)).toEqual(["disposable.service", "web.service"]);
  expect(movedAt(120_000)).toHaveLength(3);
});

it("lists what would be lost with a machine", async () => {
  const { view, models, put } = await setUp({ app: `${SERVICE}StateDirectory=app` }, "m1", "m2");
  await put("volume", "db", { machine: "m2", machineName: "m2", id: COPY });
  await put("volumeCopy", `db@${COPY}/m2`, {});
  await put("volumeCopy", `deleted@${COPY}/m2`, { discard: true });
  await put("imageTag", "localhost/web:1", { digest: digestOf("1") });
  await put("imageCopy", `${digestOf("1")}/m2`, {});
  const lost = (machine: string) =>
    new MachineData(view, models).on(machine).map(({ what }) => what);
  expect(lost("m2")).toEqual([
    "the only copy of image localhost/web:1",
    "the anonymous volume of cache.service at /data",
    "volume db",
    "the files of app.service in StateDirectory=app",
  ]);
  await put("imageCopy", `${digestOf("1")}/m1`, {});
  expect([lost("m1").length, lost("m2").length]).toEqual([0, 3]);
});

it("marks the copies of a volume that units do not use", async () => {
  const { view, models, put } = await setUp({}, "m1", "m3");
  await put("volume", "db", { machine: "m1", machineName: "m1", id: COPY });
  await put("volumeCopy", `db@${COPY}/m1`, {});
  await put("volumeCopy", `db@${"1".repeat(16)}/m3`, {});
  const data = new MachineData(view, models);
  expect(data.on("m1")).toMatchObject([{ what: "volume db", isUnused: false }]);
  expect(data.on("m3")).toMatchObject([{ what: "a copy of volume db", isUnused: true }]);
});

it("names what a plan stops or leaves behind", async () => {
  const units = {
    cache: CONTAINER,
    pinned: `${SERVICE}[X-Flotilla]\nMachine=m2`,
    user: `[Unit]\nRequires=pinned.service\n${SERVICE}`,
  };
  const cluster = await setUp(units, "m1", "m2");
  const moves = [{ unit: "cache.service", from: "m2", to: "m1", reason: "" }];
  expect(sideEffectsOf({ units: [], moves }, ["m2"], cluster)).toMatchObject([
    { kind: "stays", text: "pinned.service stays on m2: it has Machine=m2" },
    { kind: "stays", text: "user.service stays on m2: no other machine can run it" },
    { kind: "data", unit: "cache.service" },
  ]);
  const stop = {
    name: "pinned.service",
    before: { desired: "launched" },
    after: { desired: "loaded" },
  };
  expect(sideEffectsOf({ units: [stop], moves: [] }, [], cluster)).toMatchObject([
    { kind: "stops", unit: "user.service" },
  ]);
});
