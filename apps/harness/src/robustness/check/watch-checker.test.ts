import { beforeEach, expect, it } from "vitest";
import type { Change, Kv } from "../model/operation.js";
import type { Guarantee } from "./violation.js";
import { WatchChecker, type WatchedChange, type WatchSpec } from "./watch-checker.js";

let found: Guarantee[];
/** Changes of the revisions from 2 on. */
let revisions: Change[][];
let compacted: number;

beforeEach(() => {
  found = [];
  compacted = 0;
  revisions = [
    [change("a", 2)],
    [change("b", 3), change("c", 3)],
    [removal("a", 4)],
    [change("a", 5)],
  ];
});

function change(key: string, mod: number, prev: Kv | null = null): Change {
  const kv = { key, value: `v${mod}`, mod, create: mod, version: 1, lease: "0" };
  return { type: "put", key, kv, prev };
}

function removal(key: string, revision: number): Change {
  return { type: "delete", key, kv: null, prev: change(key, revision - 2).kv };
}

function watch(spec: Partial<WatchSpec> = {}): WatchChecker {
  const replay = {
    get newest() {
      return revisions.length + 1;
    },
    get compacted() {
      return compacted;
    },
    changesOf: (revision: number) => revisions[revision - 2] ?? [],
  };
  const base = { name: "w", key: "\0", end: "\x7f", from: 2, prevKv: false };
  return new WatchChecker({ ...base, ...spec }, replay, (guarantee) => found.push(guarantee));
}

/** The events that a correct watch reports for these revisions. */
function events(...of: number[]): WatchedChange[] {
  return of.flatMap((revision) =>
    (revisions[revision - 2] ?? []).map((one) => ({ ...one, revision, prev: null })),
  );
}

function batch(watcher: WatchChecker, sent: WatchedChange[], revision?: number): void {
  watcher.batch({ revision: revision ?? sent.at(-1)?.revision ?? 0, events: sent });
}

it("accepts each event once, in order, with revisions unsplit", () => {
  const watcher = watch();
  batch(watcher, events(2, 3));
  batch(watcher, events(4));
  expect(watcher.complete).toBe(false);
  batch(watcher, events(5));
  expect(found).toEqual([]);
  expect(watcher.complete).toBe(true);
});

it("waits for the replay if the watch is ahead of it", () => {
  const watcher = watch();
  const next = change("d", 6);
  batch(watcher, [...events(2, 3, 4, 5), { ...next, revision: 6, prev: null }]);
  expect(watcher.complete).toBe(false);
  revisions.push([next]);
  watcher.replayed(6, [next]);
  expect(found).toEqual([]);
  expect(watcher.complete).toBe(true);
});

it("finds a lost event", () => {
  batch(watch({ from: 2 }), events(2, 3, 5));
  expect(found).toEqual(["watch: resumable"]);
});

it("finds an event lost long after the beginning", () => {
  for (let revision = 6; revision < 100; revision++) revisions.push([change("z", revision)]);
  const all = Array.from({ length: 98 }, (_, i) => i + 2).filter((revision) => revision !== 90);
  batch(watch(), events(...all));
  expect(found).toEqual(["watch: reliable"]);
});

it("finds an event lost before a progress notification", () => {
  batch(watch(), events(2, 3), 5);
  expect(found).toEqual(["watch: resumable", "watch: resumable"]);
});

it("finds an event that comes twice", () => {
  batch(watch(), [...events(2), ...events(2), ...events(3)]);
  expect(found).toContain("watch: unique");
});

it("finds events out of order", () => {
  batch(watch(), [...events(3), ...events(2)]);
  expect(found).toContain("watch: ordered");
});

it("finds an event from before a progress notification", () => {
  const watcher = watch();
  batch(watcher, events(2, 3), 3);
  batch(watcher, events(2));
  expect(found).toContain("watch: bookmarkable");
});

it("finds a revision that is split over two batches", () => {
  const watcher = watch();
  batch(watcher, events(2, 3).slice(0, 2));
  batch(watcher, events(3).slice(1));
  expect(found).toContain("watch: atomic");
});

it("finds what was filtered or not asked for", () => {
  batch(watch({ filter: "no-put" }), events(2));
  expect(found[0]).toBe("watch: filter");
  found = [];
  batch(watch({ key: "b", end: "d" }), events(4));
  expect(found[0]).toBe("watch: filter");
});

it("accepts a filtered watch that reports only matching events", () => {
  const watcher = watch({ filter: "no-put", key: "a" });
  batch(watcher, events(4));
  expect(found).toEqual([]);
  expect(watcher.complete).toBe(true);
});

it("finds a wrong previous value, and one that was not asked for", () => {
  batch(watch({ prevKv: true }), events(2, 3, 4));
  expect(found).toEqual(["watch: prevKv"]);
  found = [];
  const [put] = events(2) as [WatchedChange];
  batch(watch(), [{ ...put, prev: put.kv }]);
  expect(found).toEqual(["watch: prevKv"]);
});

it("accepts a missing previous value that may have been compacted", () => {
  compacted = 4;
  batch(watch({ prevKv: true }), events(2, 3, 4));
  expect(found).toEqual([]);
});

it("finds an event that disagrees with the replay", () => {
  const [put] = events(2) as [WatchedChange & { kv: Kv }];
  batch(watch(), [{ ...put, kv: { ...put.kv, version: 2, create: 1 } }]);
  expect(found[0]).toBe("watch: agree");
});

it("starts a watch without a start revision at its first event", () => {
  const { from: _, ...spec } = watch().spec;
  const replay = { newest: 5, compacted: 0, changesOf: (n: number) => revisions[n - 2] ?? [] };
  const watcher = new WatchChecker(spec, replay, (guarantee) => found.push(guarantee));
  batch(watcher, events(4));
  expect(watcher.complete).toBe(false);
  batch(watcher, events(5));
  expect(found).toEqual([]);
  expect(watcher.complete).toBe(true);
});
