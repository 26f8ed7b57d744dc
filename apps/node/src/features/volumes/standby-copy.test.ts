import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { observeMachines } from "../pools/observe.js";
import { listVolumes, missingHint } from "./catalog.js";
import { MoveController } from "./controller/move-controller.js";
import { removeVolume, replaceable } from "./routes/volume-changes.js";

const [OLD, NEW, SNAPSHOT] = ["a", "b", "c"].map((digit) => digit.repeat(16));
const REPLACE = { machine: "m3", replace: true };

/** The volume db is on m1, and its standby is on m2. The given machines are up. */
async function startCluster(...machines) {
  const state = await startImageState(...machines);
  const standby = { machine: "m2", maxLossMs: 10_000 };
  await state.put("volume", "db", { machine: "m1", machineName: "m1", id: OLD, epoch: 1, standby });
  await state.put("volumeCopy", `db@${OLD}/m1`, { snapshots: true });
  return { ...state, log: pino({ level: "silent" }) };
}

it("removes a volume that has an orphaned copy on a lost machine, once that was removed", async () => {
  const cluster = await startCluster("m1", "m2");
  await cluster.put("volumeCopy", `db@${NEW}/m3`, {});
  await expect(removeVolume(cluster, "db", {})).rejects.toMatchObject({
    hint: expect.stringMatching(/^flotilla volume rm --force db forgets/),
  });
  const addresses = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
  const member = { name: "m3", role: "worker", joinedAt: 0, removed: true, ...addresses };
  await cluster.put("member", "m3", member);
  await removeVolume(cluster, "db", {});
  await expect.poll(() => cluster.view.records.volume.has("db")).toBe(false);
});

it("replaces a volume whose machine is up", async () => {
  expect(replaceable(await startCluster("m1", "m2", "m3"), "db", REPLACE)?.id).toBe(OLD);
});

it("replaces a volume whose machine is down", async () => {
  const cluster = await startCluster("m2", "m3");
  expect(replaceable(cluster, "db", REPLACE)?.id).toBe(OLD);
});

it("advises a promotion before anything that deletes the standby", async () => {
  const promotion = () => ({ commands: ["flotilla volume promote db"] });
  const cluster = { ...(await startCluster("m1", "m2")), advice: { promotion } };
  expect(missingHint(cluster, "db")).toMatch(/run flotilla volume promote db$/);
});

it.each([
  ["a promoted copy", { fetch: true, snapshot: true }, SNAPSHOT],
  ["an orphaned copy that was once promoted", { fetch: false }, undefined],
])("takes %s as equal to a snapshot only if this move made it", async (_, how, expected) => {
  const cluster = await startCluster("m1", "m2");
  const { store, keys, view, put } = cluster;
  const { revision } = await store.put(keys.engine, '"m1"');
  await put("volumeCopy", `db@${NEW}/m2`, { snapshots: true, base: SNAPSHOT });
  await put("volumeMove", "x", { to: "m2", units: [], volumes: [{ name: "db", id: NEW, ...how }] });
  await new MoveController(cluster).run(revision);
  const home = view.records.volume.get("db")?.value;
  expect([home.id, home.base?.snapshot]).toEqual([NEW, expected]);
});

it.each([
  [["m1", "m2"], undefined],
  [["m2"], "it holds the standby of the volume db, whose machine is down"],
])("keeps a pool from deleting the last copy while %j are up", async (machines, protection) => {
  const { view, models, put } = await startCluster(...machines);
  const request = { pool: "p", request: "", generation: "", token: "", requestedAt: 0 };
  await put("poolMachine", "p-1", { ...request, state: "ready", reason: "", since: 0 });
  const member = { name: "m2", role: "worker", joinedAt: 0, poolMachine: "p-1" };
  const addresses = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
  await put("member", "m2", { ...member, ...addresses });
  expect(observeMachines("p", view, models)).toMatchObject([{ id: "m2", protection }]);
});

it("tells the copies of a removed machine from those of one that is down", async () => {
  const cluster = await startCluster("m3");
  await cluster.put("volumeCopy", `db@${NEW}/m2`, {});
  const addresses = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
  const member = { name: "m2", role: "worker", joinedAt: 0, ...addresses };
  await cluster.put("member", "m2", { ...member, removed: true });
  const copies = listVolumes(cluster).map((one) => [
    one.machine,
    one.machineUp,
    one.machineRemoved,
  ]);
  expect(copies).toEqual([
    ["m1", false, undefined],
    ["m2", false, true],
  ]);
});
