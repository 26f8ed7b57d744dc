import { EventEmitter, on } from "node:events";
import { expect, it } from "vitest";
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

it("polls if the events are refused", async () => {
  const events = () => {
    throw new Error("not allowed");
  };
  using poller = new ClusterPoller({ units: async () => [], states: async () => [], events }, 1);
  await poller.next();
  expect(await poller.next()).toEqual({ units: [], states: [] });
});
