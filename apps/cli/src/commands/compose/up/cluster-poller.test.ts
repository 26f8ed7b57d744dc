import { EventEmitter, on } from "node:events";
import { expect, it } from "vitest";
import { destroyUnits } from "../deployed.js";
import { ClusterPoller } from "./cluster-poller.js";

const NEVER_MS = 3_600_000;

it("reads the cluster once for a burst of events, and closes the stream", async () => {
  const cluster = new EventEmitter();
  let reads = 0;
  const api = {
    units: async () => [++reads],
    states: async () => [],
    events: (_, { signal }) => on(cluster, "event", { signal }),
  };
  {
    using poller = new ClusterPoller(api, NEVER_MS);
    expect((await poller.next()).units).toEqual([1]);
    const waiting = [poller.next(), poller.next()];
    for (let i = 0; i < 5; i++) cluster.emit("event");
    expect((await Promise.all(waiting)).map(({ units }) => units)).toEqual([[2], [2]]);
  }
  expect(cluster.listenerCount("event")).toBe(0);
});

it("reads the cluster at a moment that no event marks", async () => {
  const events = (_, { signal }) => on(new EventEmitter(), "event", { signal });
  const api = { units: async () => [], states: async () => [], events };
  using poller = new ClusterPoller(api, NEVER_MS);
  await poller.next();
  await poller.current();
  poller.readIn(5);
  expect(await poller.next()).toEqual({ units: [], states: [] });
});

it("polls if the events are refused", async () => {
  const events = () => {
    throw new Error("not allowed");
  };
  using poller = new ClusterPoller({ units: async () => [], states: async () => [], events }, 1);
  await poller.next();
  expect(await poller.next()).toEqual({ units: [], states: [] });
});

it("destroys a template first, and then up to 8 instances at once", async () => {
  const seen = [];
  let pending = 0;
  const destroy = async (name) => {
    seen.push([name, ++pending]);
    await new Promise(setImmediate);
    pending--;
  };
  const instances = Array.from({ length: 40 }, (_, i) => `a@${i}.service`);
  await destroyUnits({ destroy }, [...instances, "a@.service"]);
  expect(seen.slice(0, 2)).toEqual([
    ["a@.service", 1],
    ["a@0.service", 1],
  ]);
  expect([seen.length, Math.max(...seen.map(([, count]) => count))]).toEqual([41, 8]);
});
