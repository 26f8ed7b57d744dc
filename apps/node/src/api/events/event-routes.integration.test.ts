import { type Client, type ClusterEvent, createClient, type EventsQuery } from "@flotilla/client";
import { type StoreMember, startStore } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { pino } from "pino";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { serve } from "../../../test/support/serve.js";
import { registryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import type { ApiServer } from "../api-server.js";
import { Router } from "../router.js";
import { storeGuard } from "../store-guard.js";
import { eventRoutes } from "./event-routes.js";
import { EventTimes } from "./event-times.js";

const keys = registryKeys("/flotilla/");
let store: StoreMember;

beforeEach(async () => {
  store = await startStore();
  onTestFinished(() => store.stop());
});

/** A node with only the event routes, and its own view and listener. */
async function node(
  hasStore = () => true,
): Promise<{ api: ApiServer; client: Client; times: EventTimes }> {
  const view = new ClusterView({ store: store.local, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await expect.poll(() => view.listed).toBe(true);
  const health = () => ({ status: "ok", machine: "m", store: hasStore() }) as const;
  const router = new Router().guard(storeGuard({ view, health, isUp: () => true }));
  const parts = { store: store.local, keys, view };
  const times = new EventTimes({ ...parts, log: pino({ level: "silent" }), isWorker: false });
  onTestFinished(() => times.close());
  eventRoutes(router, { ...parts, times, heartbeatMs: 50 });
  const api = await serve(router);
  return { api, times, client: createClient({ endpoints: [api.url] }) };
}

async function want(unit: string, state: "loaded" | "launched"): Promise<number> {
  const { revision } = await store.local.put(
    keys.desired(unit),
    encodeRecord("desired", { state }),
  );
  return revision;
}

async function past(client: Client, query: EventsQuery): Promise<ClusterEvent[]> {
  const events: ClusterEvent[] = [];
  for await (const event of client.events({ ...query, follow: false })) events.push(event);
  return events;
}

describe("events", () => {
  it("sends past events, a ready marker, then live events", async () => {
    const { client } = await node();
    const first = await want("a.service", "loaded");
    const seen: ClusterEvent[] = [];
    for await (const event of client.events({ back: 100 })) {
      seen.push(event);
      if (event.type === "ready") await want("b.service", "launched");
      else if (seen.length === 3) break;
    }
    expect(seen).toMatchObject([
      { type: "unit-wanted", unit: "a.service", desired: "loaded", revision: first },
      { type: "ready" },
      { type: "unit-wanted", unit: "b.service", desired: "launched", revision: first + 1 },
    ]);
    expect(seen[2]?.time).toBeGreaterThan(Date.now() - 60_000);
  });

  it("gives the same times on every node, and after all have restarted", async () => {
    await want("unseen.service", "loaded");
    const timesOn = async ({ client }: { client: Client }) =>
      (await past(client, { back: 100 })).flatMap((e) => ("unit" in e ? [e.time] : []));
    const [one, two] = [await node(), await node()];
    const began = Date.now();
    await want("a.service", "loaded");
    const stored = () => store.local.range(keys.privatePrefix, { prefix: true });
    await expect.poll(async () => (await stored()).count, { timeout: 20_000 }).toBe(1);
    const [unseen, first] = await timesOn(one);
    expect(unseen).toBeUndefined();
    expect(first).toBeGreaterThanOrEqual(began);
    expect(await timesOn(two)).toEqual([undefined, first]);

    await want("b.service", "loaded");
    await Promise.all([one.times.close(), two.times.close()]);
    await want("while-down.service", "loaded");
    const restarted = await node();
    const last = await want("c.service", "loaded");
    await restarted.times.close();
    const later = await node();
    const times = await timesOn(later);
    expect(times).toEqual([undefined, first, expect.any(Number), undefined, expect.any(Number)]);
    expect(times[2]).toBeGreaterThan(first!);
    expect((await past(later.client, { after: last - 1 }))[0]?.time).toBe(times[4]);
  });

  it("resumes on another node without gaps or duplicates", async () => {
    const [one, two] = [await node(), await node()];
    const client = createClient({ endpoints: [one.api.url, two.api.url] });
    const units: string[] = [];
    for await (const event of client.events()) {
      if (event.type === "ready") await want("1.service", "loaded");
      if (event.type !== "unit-wanted") continue;
      units.push(event.unit);
      if (units.length === 1) {
        await one.api[Symbol.asyncDispose]();
        for (const name of ["2.service", "3.service"]) await want(name, "loaded");
      }
      if (units.length === 3) break;
    }
    expect(units).toEqual(["1.service", "2.service", "3.service"]);
  });

  it("gives the events of one unit, and resumes behind a revision", async () => {
    const { client } = await node();
    const first = await want("a.service", "loaded");
    await want("b.service", "loaded");
    await want("a.service", "launched");
    const events = await past(client, { after: first, unit: "a.service" });
    expect(events.map(({ type, revision }) => `${type} ${revision - first}`)).toEqual([
      "unit-wanted 2",
      "ready 2",
    ]);
  });

  it("reports a state once, ignoring other fields, and again when the unit re-enters it", async () => {
    const { client } = await node();
    const state = async (launched: boolean, active: string, changedAt: number): Promise<void> => {
      const [load, sub, mainPid, restarts] = ["loaded", active, 0, 0];
      const record = { hash: "", launched, load, active, sub, mainPid, restarts, changedAt };
      await store.local.put(keys.state("a.service", "m1"), encodeRecord("state", record));
    };
    await state(false, "inactive", 1);
    await state(true, "inactive", 1);
    await state(true, "active", 2);
    await state(false, "active", 2);
    await state(true, "active", 3);
    const events = await past(client, { back: 100, unit: "a.service" });
    const kinds = events.map((event) => ("active" in event ? event.active : event.type));
    expect(kinds).toEqual(["inactive", "active", "active", "ready"]);
  });

  it("refuses to resume from a compacted revision, and starts history at the compaction point", async () => {
    const { client } = await node();
    const first = await want("a.service", "loaded");
    await want("a.service", "launched");
    const last = await want("a.service", "loaded");
    await using admin = await connect({ endpoints: store.clientUrls });
    await admin.compact(last);
    await expect(past(client, { after: first })).rejects.toMatchObject({
      code: "compacted",
      status: 410,
    });
    const events = await past(client, { back: 100 });
    expect(events.map(({ revision }) => revision)).toEqual([last, last]);
  });
});

it.each([
  ["moves to a node that has it", 2, 0],
  ["is marked as stale if there is no other node", 1, 1],
])("a stream whose node loses the store %s", async (_, count, warnings) => {
  let hasStore = true;
  const asked: string[] = [];
  const nodes = [await node(() => hasStore), await node(() => asked.push("second") > 0)];
  const endpoints = nodes.slice(0, count).map(({ api }) => api.url);
  const stale: unknown[] = [];
  const client = createClient({ endpoints, onStale: (one) => stale.push(one) });
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const events = client.events({}, { signal: abort.signal });
  expect((await events.next()).value).toMatchObject({ type: "ready" });
  hasStore = false;
  // Each connection begins with this event.
  expect((await events.next()).value).toMatchObject({ type: "ready" });
  expect([stale.length, asked.length > 0]).toEqual([warnings, count === 2]);
  await events.return(undefined);
});
