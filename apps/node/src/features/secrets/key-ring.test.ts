import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startStore } from "@flotilla/kv";
import { waitFor } from "@flotilla/test-support";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { FEATURE_KINDS } from "../../daemon/features.js";
import { ClusterView } from "../../state/cluster-view.js";
import { registryKeys } from "../../state/keys.js";
import { newClusterKey } from "./cluster-key.js";
import { KeyRing } from "./key-ring.js";
import { managersOf } from "./managers.js";

const keys = registryKeys("/flotilla/", FEATURE_KINDS);
const value = Buffer.from("value");

async function startCluster() {
  const member = await startStore();
  const directory = mkdtempSync(join(tmpdir(), "flotilla-ring-"));
  const store = member.local;
  const machines = new Map();
  const network = { isUp: true };
  onTestFinished(async () => {
    for (const { stop } of [...machines.values()]) await stop();
    await member.stop();
    rmSync(directory, { recursive: true });
  });
  async function start(machineId, role = "member") {
    const view = new ClusterView({ store, keys });
    view.start();
    const lease = await store.leaseGrant(600);
    const file = join(directory, machineId);
    const ring = new KeyRing({
      ...{ store, keys, view, machineId, file, role, log: pino({ level: "silent" }) },
      memberCount: () => 1,
      async ask(manager, _, { machine, revision }) {
        if (!network.isUp) throw new Error("unreachable");
        await machines.get(manager).view.reaches(revision);
        return machines.get(manager).ring.wrapFor(machine);
      },
    });
    const stop = async () => {
      machines.delete(machineId);
      await ring[Symbol.asyncDispose]();
      await view[Symbol.asyncDispose]();
      await store.leaseRevoke(lease.id);
    };
    const machine = { ring, view, file, stop, hasFile: () => existsSync(file) };
    machines.set(machineId, machine);
    await view.reaches(1);
    ring.start(() => lease.id);
    if (role === "member") {
      await waitFor("the announcement", () =>
        [...machines.values()].every((one) =>
          managersOf(one.view).some(({ id }) => id === machineId),
        ),
      );
    }
    return machine;
  }
  return { start, network, directory };
}

it("agrees on one key if all managers use it first at the same time", async () => {
  const { start, directory } = await startCluster();
  const managers = [await start("a"), await start("b"), await start("c")];
  const sealed = await Promise.all(managers.map(({ ring }) => ring.seal("label", value)));
  for (const { ring } of managers) {
    for (const one of sealed) expect(await ring.unseal("label", one)).toEqual(value);
  }
  expect(readdirSync(directory).sort()).toEqual(["a", "b", "c"]);
});

it("seals only after a second manager has the key", async () => {
  const { start, network } = await startCluster();
  const [a, b] = [await start("a"), await start("b")];
  network.isUp = false;
  const sealing = a.ring.seal("label", value).then(() => b.hasFile());
  await waitFor("the key", a.hasFile);
  await a.ring.obtain();
  network.isUp = true;
  expect(await sealing).toBe(true);
});

it("gives the key to a promoted machine and takes it from a demoted one", async () => {
  const { start } = await startCluster();
  const a = await start("a");
  const sealed = await a.ring.seal("label", value);
  const worker = await start("b", "engine");
  await expect(worker.ring.unseal("label", sealed)).rejects.toThrow("is a worker");
  expect(() => a.ring.wrapFor("b")).toThrow("is not a manager");
  await worker.stop();

  // The demoted machine has the last copy, and keeps it.
  await a.stop();
  const demoted = await start("a", "worker");
  await waitFor("the key to be read", () => demoted.ring.hasKey);
  await demoted.stop();
  expect(a.hasFile()).toBe(true);

  const again = await start("a");
  const promoted = await start("b");
  await waitFor("the promoted machine's key", promoted.hasFile);
  await again.stop();
  await start("a", "worker");
  await waitFor("the demoted machine to delete its key", () => !a.hasFile());
  expect(await promoted.ring.unseal("label", sealed)).toEqual(value);
});

it("never replaces a missing key by itself", async () => {
  const { start } = await startCluster();
  const a = await start("a");
  const sealed = await a.ring.seal("label", value);
  await expect(a.ring.reset()).rejects.toThrow("a manager still has it");
  await a.stop();

  const { ring } = await start("b");
  await expect(ring.seal("label", value)).rejects.toThrow(
    "no reachable manager has the cluster key",
  );
  await expect(ring.import(newClusterKey())).rejects.toThrow("the cluster uses");
  await ring.reset();
  expect(await ring.unseal("label", await ring.seal("label", value))).toEqual(value);
  await expect(ring.unseal("label", sealed)).rejects.toThrow("was encrypted with key");
});
