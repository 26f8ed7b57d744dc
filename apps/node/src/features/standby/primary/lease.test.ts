import { expect, it } from "vitest";
import {
  connect,
  log,
  member,
  pass,
  settle,
  stored,
  useVirtualStore,
} from "../../../../test/support/lease-world.js";
import { registryKeys } from "../../../state/keys.js";
import { encodeRecord } from "../../../state/records.js";
import { ClusterView } from "../../../state/view/cluster-view.js";
import { VOLUME_KINDS } from "../../volumes/records.js";
import { leaseNames, STANDBY_KINDS } from "../records.js";
import { steadyNow } from "../state.js";
import { VolumeLease } from "./lease.js";

const keys = registryKeys("/flotilla/", { ...VOLUME_KINDS, ...STANDBY_KINDS });

useVirtualStore();

/** A machine that is the primary of the volume `db`. */
async function startPrimary() {
  const home = {
    machine: "m",
    machineName: "m",
    id: "0".repeat(16),
    epoch: 1,
    standby: { maxLossMs: 10_000 },
  };
  await settle(member.local.put(keys.of("volume", "db"), encodeRecord("volume", home)));
  const view = new ClusterView({ store: member.local, keys });
  view.start();
  await pass(1);

  const { link, leases } = connect();
  const context = { store: leases.store, keys, view, machineId: "m", log };
  const bounds = { minSeconds: 10, maxSeconds: 48 };
  const lease = new VolumeLease(context, {
    leases,
    ...bounds,
    canFence: () => true,
    onRenewed() {},
  });
  lease.start();
  await pass(1);
  return {
    link,
    calm: leases.calm,
    mayWrite: () => lease.deadlineOf("db") > steadyNow(),
    async ttlSeconds() {
      const { lease: id } = await stored(keys.of("volumeLease", leaseNames("m")[0]));
      return (await settle(member.leaseTimeToLive(id))).grantedTtl;
    },
  };
}

it("grows although no renewal succeeds with the TTL that it has", async () => {
  const { link, mayWrite } = await startPrimary();
  expect(mayWrite()).toBe(true);
  link.isLost = () => true;
  await pass(11);
  expect(mayWrite()).toBe(false);

  // A new lease of 10 s expires before its first report arrives.
  link.isLost = () => false;
  link.delayMs = (call) => ({ leaseGrant: 500, put: 3_000, txn: 4_000 })[call] ?? 0;
  await pass(45);
  for (let second = 0; second < 60; second++) {
    await pass(1);
    expect(mayWrite()).toBe(true);
  }
});

it("shrinks only once the cluster is calm, although its own renewals are prompt", async () => {
  const { link, calm, ttlSeconds } = await startPrimary();
  link.delayMs = () => 700;
  await pass(15);
  link.delayMs = () => 0;
  for (let step = 0; step < 15; step++) {
    calm.noteLoad(40);
    await pass(10);
  }
  expect(await ttlSeconds()).toBe(24);

  await pass(130);
  expect(await ttlSeconds()).toBe(10);
});
