import { startStore } from "@flotilla/kv";
import { expect, it } from "vitest";
import { publishMachineName } from "./machine-name.js";

it("keeps the name on the machine's current lease, and never revokes that", async () => {
  await using member = await startStore();
  const store = member.local;
  const presence = { lease: (await store.leaseGrant(600)).id };
  const config = { name: "a", "public-ip": "10.0.0.1", domain: "test.local", "machine-ttl": 1 };
  await using name = await publishMachineName({ store, presence, config, machineId: "m", port: 1 });
  const leaseOfName = async () => (await store.get(name.key))?.lease;
  expect(await leaseOfName()).toBe(presence.lease);

  await store.leaseRevoke(presence.lease);
  presence.lease = (await store.leaseGrant(600)).id;
  await expect.poll(leaseOfName).toBe(presence.lease);

  await name.deregister();
  expect(await store.leaseKeepAlive(presence.lease)).toBe(600);
});
