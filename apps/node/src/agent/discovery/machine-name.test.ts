import { resolve } from "@flotilla/discovery";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { MachineEndpoints } from "./machine-endpoints.js";
import { publishMachineName } from "./machine-name.js";

it("keeps the name on the machine's current lease", async () => {
  await using member = await startStore();
  const store = member.local;
  const listeners = [];
  const presence = {
    lease: (await store.leaseGrant(600)).id,
    onRegistered: (listener) => listeners.push(listener),
  };
  const endpoints = new MachineEndpoints({ store, presence, log: pino({ level: "silent" }) });
  onTestFinished(() => endpoints.close());
  const config = { name: "a", "public-ip": "10.0.0.1", domain: "test.local", "machine-ttl": 1 };
  const found = () => resolve(store, "a.machines", { domain: "test.local" });

  await publishMachineName({ endpoints, config, machineId: "m", port: 1 });
  expect(await found()).toMatchObject([{ host: "10.0.0.1", port: 1 }]);

  await store.leaseRevoke(presence.lease);
  expect(await found()).toEqual([]);
  presence.lease = (await store.leaseGrant(600)).id;
  for (const listener of listeners) listener();
  await expect.poll(found).toHaveLength(1);
});
