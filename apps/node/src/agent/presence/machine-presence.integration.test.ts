import { type KeyValue, startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { decodeRecord, encodeRecord } from "../../state/records.js";
import { MachinePresence } from "./machine-presence.js";

const keys = registryKeys("/flotilla/");

/** A machine on a store that calls `before` with each write of its record. */
async function startMachine(before: () => Promise<void>, follows?: () => Promise<void>) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store: KeyValue = new Proxy(member.local, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== "function") return value;
      if (name !== "txn" && name !== "put") return value.bind(target);
      return async (...args: unknown[]) => {
        const request = structuredClone(args[0]);
        await before();
        return value.call(target, request, ...args.slice(1));
      };
    },
  });
  const of = { name: "m", ip: "127.0.0.1", api: "", version: "", directoryId: "m", bootId: "m" };
  const presence = new MachinePresence({
    store,
    keys,
    record: { id: "m", ...of, metadata: { zone: "a" }, schedulable: true },
    ttlSeconds: 2,
    log: pino({ level: "silent" }),
    ...(follows && { follows }),
  });
  onTestFinished(() => presence.leave());
  const metadata = async (): Promise<unknown> => {
    const found = await member.local.get(keys.machine("m"));
    return found && decodeRecord("machine", found.value)?.metadata;
  };
  return { presence, metadata };
}

it("publishes changes made during registration", async () => {
  const { presence, metadata } = await startMachine(async () => {
    if (presence.lease !== undefined) return;
    await presence.update({ metadata: { zone: "b" } }, new AbortController().signal);
  });
  await presence.start(new AbortController().signal);
  await expect.poll(metadata).toEqual({ zone: "b" });
});

it("publishes changes made during a store outage once it is over", async () => {
  let isAway = false;
  const { presence, metadata } = await startMachine(async () => {
    if (isAway) throw new Error("away");
  });
  await presence.start(new AbortController().signal);
  isAway = true;
  const update = presence.update({ metadata: { zone: "b" } }, new AbortController().signal);
  await expect(update).rejects.toThrow("away");
  isAway = false;
  await expect.poll(metadata).toEqual({ zone: "b" });
});

it("counts as dead while it receives no updates, even if it can write", async () => {
  let isDeaf = false;
  const { presence, metadata } = await startMachine(
    async () => {},
    async () => {
      if (isDeaf) throw new Error("it hears of nothing");
    },
  );
  await presence.start(new AbortController().signal);
  isDeaf = true;
  await expect.poll(metadata, { timeout: 10_000 }).toBeNull();
  isDeaf = false;
  await expect.poll(metadata, { timeout: 10_000 }).toEqual({ zone: "a" });
});

it("lets a restart or a handover take a record over, but not a copy of a running machine", async () => {
  await using member = await startStore();
  const signal = new AbortController().signal;
  const daemon = (bootId: string, locationId: string, ttlSeconds = 600) => {
    const of = { id: "m", name: "m", ip: "", api: "", version: "", directoryId: "m", metadata: {} };
    const record = { ...of, bootId, locationId, schedulable: true };
    const log = pino({ level: "silent" });
    return new MachinePresence({ store: member.local, keys, record, ttlSeconds, log });
  };
  const owner = async () =>
    decodeRecord("machine", (await member.local.get(keys.machine("m")))!.value)?.bootId;
  const [original, restarted, rebooted] = [
    daemon("1", "here"),
    daemon("2", "here"),
    daemon("3", "new boot"),
  ];
  await original.start(signal);
  await expect(daemon("copy", "there", 0.1).start(signal)).rejects.toThrow("is in use by m");
  expect(await owner()).toBe("1");
  await restarted.start(signal);
  await restarted.handOver(60, async () => {});
  await rebooted.start(signal);
  expect(await owner()).toBe("3");
  for (const each of [original, rebooted]) await each.leave();
});

it("takes its record over at once after a power cut if it is the store's only member", async () => {
  await using member = await startStore();
  const of = { id: "m", name: "m", ip: "", api: "", version: "", directoryId: "m", metadata: {} };
  const record = { ...of, schedulable: true, bootId: "now", locationId: "after the power cut" };
  const earlier = { ...record, bootId: "earlier", locationId: "before it" };
  await member.local.put(keys.machine("m"), encodeRecord("machine", earlier));
  const log = pino({ level: "silent" });
  const options = { store: member.local, keys, record, ttlSeconds: 0.1, log };
  const presence = new MachinePresence({ ...options, isOnlyMember: () => true });
  await presence.start(new AbortController().signal);
  const stored = await member.local.get(keys.machine("m"));
  await presence.leave();
  expect(JSON.parse(Buffer.from(stored.value).toString())).toMatchObject({ bootId: "now" });
});

it("replaces the record of an earlier process that a restore of the store brought back", async () => {
  const [restored, original] = await Promise.all([startStore(), startStore()]);
  onTestFinished(() => Promise.all([restored.stop(), original.stop()]).then(() => undefined));
  const of = { id: "m", name: "m", ip: "", api: "", version: "", directoryId: "m", metadata: {} };
  const record = { ...of, schedulable: true, bootId: "now", locationId: "after a reboot" };
  const earlier = { ...record, bootId: "earlier", locationId: "before it" };
  await restored.local.put(keys.machine("m"), encodeRecord("machine", earlier));
  for (let i = 0; i < 3; i++) await original.local.put("other", "");
  let current = original.local;
  const store = new Proxy(
    {},
    {
      get:
        (_, name) =>
        (...args) =>
          current[name](...args),
    },
  );
  const log = pino({ level: "silent" });
  const presence = new MachinePresence({ store, keys, record, ttlSeconds: 2, log });
  onTestFinished(() => presence.leave().catch(() => undefined));
  await presence.start(new AbortController().signal);
  current = restored.local;
  await Promise.race([new Promise((resolve) => presence.onRegistered(resolve)), presence.failed]);
  const { value } = await restored.local.get(keys.machine("m"));
  expect(decodeRecord("machine", value)).toMatchObject({ bootId: "now" });
});
