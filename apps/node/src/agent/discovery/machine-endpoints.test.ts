import { startStore } from "@flotilla/kv";
import { waitFor } from "@flotilla/test-support";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { overriding } from "../../store/observed-store.js";
import { MachineEndpoints } from "./machine-endpoints.js";

async function start() {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const faults = { deletes: 0 };
  const flaky = overriding(store, {
    delete: (...args) =>
      faults.deletes-- > 0 ? Promise.reject(new Error("no leader")) : store.delete(...args),
  });
  const listeners: (() => void)[] = [];
  const presence = {
    lease: (await store.leaseGrant(60)).id,
    onRegistered: (listener) => listeners.push(listener),
  };
  const log = pino({ level: "silent" });
  const endpoints = new MachineEndpoints({ store: flaky, presence, log });
  onTestFinished(() => endpoints.close());
  await Promise.all([endpoints.set("/e/a", "1"), endpoints.set("/e/b", "2")]);
  const stored = async () => {
    const { kvs } = await store.range("/e/", { prefix: true });
    return kvs.map(({ key, lease }) => `${Buffer.from(key)} ${lease === presence.lease}`).join();
  };
  return { store, endpoints, presence, faults, stored, register: listeners[0] };
}

it("keeps all endpoints under the machine's lease, and under each new one", async () => {
  const { store, presence, stored, register } = await start();
  expect(await stored()).toBe("/e/a true,/e/b true");
  await store.leaseRevoke(presence.lease);
  presence.lease = (await store.leaseGrant(60)).id;
  register();
  await waitFor("both endpoints", async () => (await stored()) === "/e/a true,/e/b true");
});

it("repeats a withdrawal that fails", async () => {
  const { endpoints, faults, stored } = await start();
  faults.deletes = 1;
  await endpoints.set("/e/a", undefined);
  await waitFor("the withdrawal", async () => (await stored()) === "/e/b true");
  expect(faults.deletes).toBe(-1);
});

it("corrects a restored store", async () => {
  const { store, endpoints, presence, stored } = await start();
  await endpoints.set("/e/a", undefined);
  await store.put("/e/a", "1", { lease: presence.lease });
  await store.delete("/e/b");
  endpoints.verify();
  await waitFor("the correction", async () => (await stored()) === "/e/b true");
});
