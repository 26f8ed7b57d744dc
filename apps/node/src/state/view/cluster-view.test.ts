import { startStore } from "@flotilla/kv";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { overriding } from "../../store/observed-store.js";
import { registryKeys } from "../keys.js";
import { encodeRecord } from "../records.js";
import { ClusterView } from "./cluster-view.js";

const keys = registryKeys("/flotilla/");

it("reaches a revision that changed nothing in the cluster", async () => {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await view.reaches(1);
  const { revision } = await store.put("/elsewhere", "");
  // Rejects if it has to wait for an unrelated write.
  const both = Promise.all([view.reaches(revision), view.reaches(revision)]);
  await expect(both).resolves.toHaveLength(2);
});

/** A view of a new store. `lagging` gives it a watch that delivers nothing. */
async function startView({ lagging = false } = {}) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const listed: number[] = [];
  const seen = overriding(store, {
    async range(key, options) {
      const result = await store.range(key, options);
      listed.push(result.kvs.length);
      return result;
    },
    watch: (key, options) => store.watch(lagging ? "/elsewhere/" : key, options),
  });
  const place = (unit: string, machine: string) =>
    store.put(keys.schedule(unit), encodeRecord("schedule", { machine, reason: "" }));
  await place("a.service", "m1");
  await place("b.service", "m1");
  const view = new ClusterView({ store: seen, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await view.reaches(1);
  listed.length = 0;
  return { store, view, place, listed };
}

it("refreshes by fetching only the keys that changed", async () => {
  const { view, place, listed } = await startView({ lagging: true });
  const changes = view.follow();
  changes.take();
  await place("b.service", "m2");
  const { revision } = await place("c.service", "m2");
  await view.refresh();
  await view.refresh();
  expect(listed).toEqual([2, 0]);
  expect(view.revision).toBe(revision);
  expect([...view.scheduledOn("m1")]).toEqual(["a.service"]);
  expect([...view.scheduledOn("m2")]).toEqual(["b.service", "c.service"]);
  expect(changes.take()).toMatchObject({ everything: false, schedule: { size: 2 } });
});

it("finds a deletion that its watch has not delivered, even if another key was created", async () => {
  const { store, view, place } = await startView({ lagging: true });
  await store.delete(keys.schedule("a.service"));
  await place("c.service", "m1");
  await view.refresh();
  expect([...view.scheduledOn("m1")]).toEqual(["b.service", "c.service"]);
});

it("does not list all keys because its watch is late", async () => {
  const { store, view, listed } = await startView({ lagging: true });
  const { revision } = await store.delete(keys.schedule("a.service"));
  const waiting = new AbortController();
  view.reaches(revision, waiting.signal, 1).catch(() => undefined);
  await waitFor("two requests", () => listed.length >= 2);
  waiting.abort();
  expect(Math.max(...listed)).toBe(0);
});

it("does not list again for changes that its watch has delivered", async () => {
  const { store, view, place, listed } = await startView();
  await store.delete(keys.schedule("a.service"));
  await place("b.service", "m2");
  await place("c.service", "m2");
  await place("d.service", "m2");
  await waitFor("the changes", () => view.schedule.has("d.service"));
  await view.refresh();
  expect(listed).toEqual([0]);
});

it("reports the machines that a change concerns", async () => {
  const { store, view, place } = await startView();
  const concerned = new Set<string>();
  view.onChange((machines) => {
    for (const id of ["m1", "m2", "m3"]) if (machines.has(id)) concerned.add(id);
  });
  const after = async (write: Promise<{ revision: number }>): Promise<string> => {
    concerned.clear();
    await view.reaches((await write).revision);
    return [...concerned].join();
  };
  const submit = (unit: string, content: string) =>
    store.put(keys.unit(unit), encodeRecord("unit", { content, hash: "" }));
  const launch = (unit: string) =>
    store.put(keys.desired(unit), encodeRecord("desired", { state: "launched" }));
  expect(await after(submit("a.service", ""))).toBe("m1");
  expect(await after(launch("a.service"))).toBe("m1");
  expect(await after(place("a.service", "m2"))).toBe("m1,m2");
  expect(await after(store.delete(keys.schedule("a.service")))).toBe("m2");
  expect(await after(submit("a.service", ""))).toBe("");
  expect(await after(submit("echo@.service", ""))).toBe("m1,m2,m3");
  expect(await after(submit("g.service", "[X-Fleet]\nGlobal=true"))).toBe("m1,m2,m3");
  expect(await after(launch("g.service"))).toBe("m1,m2,m3");
  expect(await after(store.delete(keys.unit("g.service")))).toBe("m1,m2,m3");
});

it("keeps one copy of a unit file that instances share", async () => {
  const { store, view } = await startView();
  const files = { "a@1.service": "same", "a@2.service": "same", "a@3.service": "other" };
  for (const [name, content] of Object.entries(files)) {
    const { revision } = await store.put(
      keys.unit(name),
      encodeRecord("unit", { content, hash: "" }),
    );
    await view.reaches(revision);
  }
  const [first, second, third] = Object.keys(files).map((name) => view.units.get(name)?.value);
  expect(second).toBe(first);
  expect([first?.content, third?.content]).toEqual(["same", "other"]);
});

it("counts a machine's arrival, change and loss, but not a new TTL", async () => {
  const { store, view } = await startView();
  const ids = { id: "m1", name: "m1", directoryId: "d", bootId: "b" };
  const record = { ...ids, ip: "", api: "", version: "", metadata: {}, schedulable: true };
  const put = (more) =>
    store.put(keys.machine("m1"), encodeRecord("machine", { ...record, ...more }));
  async function versionAfter(write) {
    await view.reaches((await write).revision);
    return view.machinesVersion;
  }

  expect(await versionAfter(put({ ttlSeconds: 3 }))).toBe(1);
  expect(await versionAfter(put({ ttlSeconds: 6 }))).toBe(1);
  expect(await versionAfter(put({ ip: "10.0.0.2" }))).toBe(2);
  expect(await versionAfter(store.delete(keys.machine("m1")))).toBe(3);
});
