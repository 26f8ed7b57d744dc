import { KvError } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { RecordPublisher } from "./record-publisher.js";

const PEER = { endpoint: "10.0.0.1", addresses: [], controlPorts: [] };
const RECORD = {
  address: "10.210.1.2",
  networks: [],
  names: [],
  links: [],
  ports: [],
  healthy: false,
};

/** Publishes the attachments of these units. The store refuses the unit `bad`, and times out on `slow`. */
function publisherOf(units) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const requests = [];
  const store = {
    async txn({ success }) {
      const keys = success.map(({ request }) =>
        Buffer.from(request.key).toString().replace("/m", ""),
      );
      if (keys.includes("bad")) throw new KvError("permission-denied", "refused");
      const revision = requests.push(keys);
      if (keys.includes("slow")) throw new KvError("unavailable", "timed out");
      return { revision };
    },
  };
  const view = {
    machines: new Set(["m"]),
    records: { attachment: new Map(), networkPeer: new Map([["m", { value: PEER }]]) },
    watches: 1,
    reaches: async () => undefined,
  };
  const publisher = new RecordPublisher({
    store,
    view,
    keys: { of: (_, name) => name },
    machineId: "m",
    records: () => ({ peer: PEER, attachments: new Map(units.map((unit) => [unit, RECORD])) }),
    signal: new AbortController().signal,
    log: pino({ level: "silent" }),
  });
  return { publisher, requests, view };
}

it("writes up to 100 records in one transaction", async () => {
  const units = Array.from({ length: 130 }, (_, index) => `u${index}`);
  const { publisher, requests } = publisherOf(units);
  await publisher.flush();
  expect(requests).toEqual([units.slice(0, 100), units.slice(100)]);
});

it("writes the other records if the store refuses one", async () => {
  const { publisher, requests } = publisherOf(["a", "bad", "b"]);
  await expect(publisher.flush()).rejects.toThrow("refused");
  expect(requests).toEqual([["a"], ["b"]]);
});

it("backs off from a slow store, however often the cluster changes, and splits no write", async () => {
  const { publisher, requests } = publisherOf(["a", "slow", "b"]);
  for (let change = 0; change < 300; change++) {
    publisher.wake();
    await vi.advanceTimersByTimeAsync(100);
  }
  expect(requests.length).toBeGreaterThan(5);
  expect(requests.length).toBeLessThan(20);
  expect(requests.every(({ length }) => length === 3)).toBe(true);
});

it("writes nothing twice while the view lags, unless the store may have been restored", async () => {
  const { publisher, requests, view } = publisherOf(["a"]);
  view.reaches = () => Promise.reject(new Error("timed out"));
  publisher.wake();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(requests).toEqual([["a"]]);

  view.watches++;
  await vi.advanceTimersByTimeAsync(30_000);
  expect(requests).toEqual([["a"], ["a"]]);
});
