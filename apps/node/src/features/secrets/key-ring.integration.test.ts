import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startStore } from "@flotilla/kv";
import { waitFor } from "@flotilla/test-support";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { FEATURE_KINDS } from "../../daemon/features.js";
import { registryKeys } from "../../state/keys.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { keyIdOf, newClusterKey, parseClusterKeys, seal } from "./cluster-key.js";
import { KeyRing } from "./key-ring.js";
import { managersOf } from "./managers.js";
import { KeyRotation } from "./rotation/key-rotation.js";

const keys = registryKeys("/flotilla/", FEATURE_KINDS);
const place = `${keys.privatePrefix}label`;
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
      store,
      keys,
      view,
      machineId,
      file,
      role,
      log: pino({ level: "silent" }),
      memberCount: () => 1,
      async ask(manager, _, { machine, revision, keyId }) {
        if (!network.isUp) throw new Error("unreachable");
        await machines.get(manager).view.reaches(revision);
        return machines.get(manager).ring.wrapFor(machine, keyId);
      },
    });
    const log = pino({ level: "silent" });
    const rotation = new KeyRotation({ store, keys, view, machineId, ring, log });
    const stop = async () => {
      machines.delete(machineId);
      await rotation[Symbol.asyncDispose]();
      await ring[Symbol.asyncDispose]();
      await view[Symbol.asyncDispose]();
      await store.leaseRevoke(lease.id);
    };
    const machine = { ring, rotation, view, file, stop, hasFile: () => existsSync(file) };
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
  return { start, network, directory, store };
}

it("agrees on one key if all managers use it first at the same time", async () => {
  const { start, directory } = await startCluster();
  const managers = [await start("a"), await start("b"), await start("c")];
  const sealed = await Promise.all(managers.map(({ ring }) => ring.seal(place, value)));
  for (const { ring } of managers) {
    for (const one of sealed) expect(await ring.unseal(place, one)).toEqual(value);
  }
  expect(readdirSync(directory).sort()).toEqual(["a", "b", "c"]);
});

it("seals only after a second manager has the key", async () => {
  const { start, network } = await startCluster();
  const [a, b] = [await start("a"), await start("b")];
  network.isUp = false;
  const sealing = a.ring.seal(place, value).then(() => b.hasFile());
  await waitFor("the key", a.hasFile);
  await a.ring.obtain();
  network.isUp = true;
  expect(await sealing).toBe(true);
});

it("gives the key to a promoted machine and takes it from a demoted one", async () => {
  const { start } = await startCluster();
  const a = await start("a");
  const sealed = await a.ring.seal(place, value);
  const worker = await start("b", "engine");
  await expect(worker.ring.unseal(place, sealed)).rejects.toThrow("is a worker");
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
  expect(await promoted.ring.unseal(place, sealed)).toEqual(value);
});

it("never replaces a missing key by itself", async () => {
  const { start } = await startCluster();
  const a = await start("a");
  const sealed = await a.ring.seal(place, value);
  await expect(a.ring.reset()).rejects.toThrow("a manager still has it");
  await a.stop();

  const { ring } = await start("b");
  await expect(ring.seal(place, value)).rejects.toThrow("no reachable manager has the cluster key");
  await expect(ring.import([newClusterKey()])).rejects.toThrow("the cluster uses");
  await ring.reset();
  expect(await ring.unseal(place, await ring.seal(place, value))).toEqual(value);
  await expect(ring.unseal(place, sealed)).rejects.toThrow("was encrypted with key");
});

it("encrypts every value again in a rotation, also if its first manager fails", async () => {
  const { start, network, store, directory } = await startCluster();
  const [a, b, c] = [await start("a"), await start("b"), await start("c")];
  const old = await a.ring.obtain();
  await waitFor("the copies", () => b.hasFile() && c.hasFile());
  // The labels and encodings of release 0a7e35ad, and a feature that the rotation does not know.
  const labels = {
    "values/secret:db/1-00": "secret:db/1-00",
    "registry-logins/localhost": "registry-login/localhost",
    "alert-urls/ops": "the URL of receiver ops",
    "pki/authority": "pki/authority",
    ...Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`zone/${i}`, `zone/${i}`])),
  };
  const isText = (path) => path.startsWith("alert");
  for (const [path, label] of Object.entries(labels)) {
    const sealed = seal(old, label, value);
    await store.put(keys.privatePrefix + path, isText(path) ? sealed.toString("base64") : sealed);
  }
  await store.put(`${keys.privatePrefix}values/damaged`, seal(old, "other", value));
  await expect(a.ring.seal("/elsewhere", value)).rejects.toThrow("no store key below");

  network.isUp = false;
  await b.rotation.start();
  await waitFor("the next key", () => b.rotation.status().waitingFor.length === 2);
  await a.stop();
  network.isUp = true;
  await waitFor("the end", () => b.rotation.status().phase === "done");

  const { key, unreadable } = b.rotation.status();
  expect(unreadable).toEqual(["values/damaged"]);
  expect(parseClusterKeys(await b.ring.export()).map(({ id }) => id)).toEqual([key, old.id]);
  const returned = await start("a");
  for (const path of Object.keys(labels)) {
    const stored = Buffer.from((await store.get(keys.privatePrefix + path)).value);
    const sealed = isText(path) ? Buffer.from(stored.toString(), "base64") : stored;
    expect(keyIdOf(sealed)).toBe(key);
    expect(await returned.ring.unseal(keys.privatePrefix + path, sealed)).toEqual(value);
  }
  expect(await c.ring.unseal(place, seal(old, "label", value))).toEqual(value);

  await c.stop();
  await start("c", "worker");
  await waitFor("all copies to go", () => !readdirSync(directory).some((name) => name[0] === "c"));
});
