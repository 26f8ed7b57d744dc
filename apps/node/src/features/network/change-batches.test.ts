import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { ChangeBatches } from "./change-batches.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** `applied` gets the number of attachments that each batch has seen. */
function clusterOf(size, durationMs = 0) {
  const machines = new Map(Array.from({ length: size }, (_, i) => [`m${i}`, {}]));
  const attachment = new Map();
  const changes = [];
  const view = {
    machines,
    records: { attachment, replacement: new Map(), subnet: new Map(machines) },
    versionOf: (...kinds) => changes.filter((kind) => kinds.includes(kind)).length,
    get machinesVersion() {
      return this.versionOf("machine");
    },
  };
  const applied = [];
  const batches = new ChangeBatches(view, () => {
    applied.push(attachment.size);
    return new Promise((resolve) => setTimeout(resolve, durationMs));
  });

  function changed(kind) {
    changes.push(kind);
    batches.viewChanged();
  }
  function start(count, pauseMs = 0) {
    for (let i = 0; i < count; i++) {
      attachment.set(`web@${i}/m${i % size}`, { value: { address: `a${i}`, healthy: true } });
      changed("attachment");
      vi.advanceTimersByTime(pauseMs);
    }
  }
  return { machines, attachment, applied, changed, start };
}

it("applies 150 starts on 30 machines in a few batches, and misses none", () => {
  const { start, applied } = clusterOf(30);
  start(150, 100);
  vi.advanceTimersByTime(3_000);
  expect(applied.length).toBeLessThan(10);
  expect(applied.at(-1)).toBe(150);
});

it.each([
  [10, 22],
  [5_000, 8],
])("paces a minute of changes by batches that take %i ms", async (durationMs, expected) => {
  const { changed, applied } = clusterOf(31, durationMs);
  for (let second = 0; second < 59; second++) {
    changed("attachment");
    await vi.advanceTimersByTimeAsync(1_000);
  }
  expect(Math.abs(applied.length - expected)).toBeLessThanOrEqual(1);
});

it.each([
  ["a few starts in a quiet cluster", 30, 3],
  ["any start on a single machine", 1, 50],
])("does not delay %s", (_, size, count) => {
  const { start, applied } = clusterOf(size);
  start(count);
  expect(applied).toHaveLength(count);
});

const replace =
  (value) =>
  ({ attachment }) =>
    attachment.set("web@9/m9", { value });

it.each([
  ["a withdrawal", "attachment", replace({ address: "a9", healthy: false })],
  ["a new address", "attachment", replace({ address: "other", healthy: true })],
  ["a stop", "attachment", ({ attachment }) => attachment.delete("web@9/m9")],
  ["a lost machine", "machine", ({ machines }) => machines.delete("m9")],
  ["a new peer", "networkPeer", () => undefined],
])("applies %s within 200 ms during a burst", (_, kind, change) => {
  const cluster = clusterOf(30);
  cluster.start(20);
  change(cluster);
  cluster.changed(kind);
  expect(cluster.applied).toHaveLength(3);
  vi.advanceTimersByTime(200);
  expect(cluster.applied).toHaveLength(4);
});
