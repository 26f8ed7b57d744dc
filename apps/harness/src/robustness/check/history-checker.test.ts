import { beforeEach, describe, expect, it } from "vitest";
import type { Kv, Operation, Result } from "../model/operation.js";
import { under } from "../model/operation.js";
import { type Call, HistoryChecker, marked } from "./history-checker.js";
import type { Guarantee } from "./violation.js";
import type { WatchChecker, WatchedChange } from "./watch-checker.js";

let found: Guarantee[];
let time: number;
let checker: HistoryChecker;
let feed: WatchChecker;

beforeEach(() => {
  found = [];
  time = 0;
  checker = new HistoryChecker({ now: () => ++time, report: (one) => found.push(one.guarantee) });
  feed = checker.watch({ name: "all", key: "\0", end: "\x7f", from: 2, prevKv: true });
});

const row = (key: string, value: string, mod: number, create = mod, version = 1): Kv => {
  return { key, value, mod, create, version, lease: "0" };
};

const event = (kv: Kv, prev: Kv | null = null): WatchedChange => {
  return { type: "put", key: kv.key, revision: kv.mod, kv, prev };
};

const gone = (prev: Kv, revision: number): WatchedChange => {
  return { type: "delete", key: prev.key, revision, kv: null, prev };
};

/** Delivers one batch of events from the watch on all keys. */
function deliver(...events: WatchedChange[]): void {
  checker.observeAll(feed, { revision: events.at(-1)?.revision ?? 0, events });
}

const begin = (operation: (id: number) => Operation): Call => checker.begin("c", operation);
const put =
  (key: string) =>
  (id: number): Operation => {
    return { type: "put", key, value: marked(id, "") };
  };
const get = (key: string) => (): Operation => ({ type: "range", key });
const read = (...kvs: Kv[]): Result => {
  return { type: "range", kvs, more: false, count: kvs.length };
};
const WRITTEN: Result = { type: "put", prev: null };

/** A put of "k" that is done, at revision 2. */
function written(): Kv {
  const call = begin(put("k"));
  checker.succeed(call, 2, WRITTEN);
  const kv = row("k", marked(call.id, ""), 2);
  deliver(event(kv));
  return kv;
}

describe("a history of writes and reads", () => {
  it("is accepted when each response matches its revision", () => {
    const kv = written();
    checker.succeed(begin(get("k")), 2, read(kv));
    const remove = begin(() => ({ type: "delete", key: "k", prevKv: true }));
    checker.succeed(remove, 3, { type: "delete", deleted: 1, prevs: [kv] });
    deliver(gone(kv, 3));
    checker.succeed(begin(get("k")), 3, read());
    checker.finish();
    expect(found).toEqual([]);
    expect(checker.checked).toBe(4);
  });

  it("is refused when a read answers what was not there at its revision", () => {
    const kv = written();
    checker.succeed(begin(get("k")), 2, read({ ...kv, version: 2 }));
    expect(found).toEqual(["kv: response"]);
  });

  it("is refused when a read is older than what was seen before its call", () => {
    written();
    checker.succeed(begin(get("k")), 1, read());
    expect(found).toEqual(["kv: real time"]);
  });

  it("accepts a stale serializable read that matches its revision", () => {
    written();
    const old = (): Operation => ({ type: "range", key: "k", serializable: true });
    checker.succeed(begin(old), 1, read());
    expect(found).toEqual([]);
    checker.succeed(begin(old), 1, read(row("k", "1:", 2)));
    expect(found).toEqual(["kv: response"]);
  });

  it("is checked from its first revision on, where a deletion finds nothing", () => {
    const call = begin(() => ({ type: "delete", key: "k" }));
    checker.succeed(call, 1, { type: "delete", deleted: 0, prevs: [] });
    expect([checker.checked, checker.unchecked]).toEqual([1, 0]);
    checker.succeed(begin(put("k")), 1, WRITTEN);
    expect(found).toEqual(["kv: real time"]);
  });

  it("accepts reads that overlap a write, ordered before or after it", () => {
    const reading = begin(get("k"));
    written();
    checker.succeed(reading, 1, read());
    expect(found).toEqual([]);
  });

  it("is refused when an acknowledged write never comes", () => {
    checker.succeed(begin(put("k")), 2, WRITTEN);
    checker.finish();
    expect(found).toEqual(["kv: durable"]);
  });

  it("is refused when the revision of an acknowledged write is another's", () => {
    const other = begin(put("other"));
    checker.succeed(begin(put("k")), 2, WRITTEN);
    deliver(event(row("other", marked(other.id, ""), 2)));
    expect(found).toEqual(["kv: durable"]);
  });

  it("is refused when a write is there twice", () => {
    const kv = written();
    deliver(event({ ...kv, mod: 3, version: 2 }, kv));
    expect(found).toEqual(["kv: one write, one revision"]);
  });

  it("is refused when a version or creation is not the next", () => {
    const call = begin(put("k"));
    deliver(event(row("k", marked(call.id, ""), 2, 1, 3)));
    expect(found).toContain("kv: state");
  });

  it("is refused when a compacted revision is read after the compaction", () => {
    written();
    checker.compacting(2);
    checker.compacted(2);
    checker.succeed(
      begin(() => ({ type: "range", key: "k", revision: 1 })),
      2,
      read(),
    );
    expect(found).toEqual(["kv: response"]);
  });
});

describe("a write of unknown outcome", () => {
  it("is identified by its marker, or never takes effect", () => {
    const first = begin(put("a"));
    const second = begin(put("b"));
    checker.fail(first, "timeout", false);
    checker.fail(second, "timeout", false);
    deliver(event(row("b", marked(second.id, ""), 2)));
    checker.finish();
    expect(found).toEqual([]);
  });

  it("is refused when it has certainly failed and is there", () => {
    const call = begin(put("a"));
    checker.fail(call, "no leader", true);
    deliver(event(row("a", marked(call.id, ""), 2)));
    expect(found).toEqual(["kv: one write, one revision"]);
  });

  it("is refused when only a part of it is there", () => {
    const call = begin((id) => ({
      type: "txn",
      compare: [],
      success: ["a", "b"].map((key) => ({ type: "put", key, value: marked(id, "") })),
      failure: [],
    }));
    checker.fail(call, "timeout", false);
    deliver(event(row("a", marked(call.id, ""), 2)));
    expect(found).toEqual(["kv: durable"]);
  });

  it("accounts for one deletion that no other call explains", () => {
    const kv = written();
    const call = begin(() => ({ type: "delete", key: "k" }));
    deliver(gone(kv, 3));
    checker.sweep();
    checker.fail(call, "timeout", false);
    checker.sweep();
    expect(found).toEqual([]);
    const again = begin(put("k"));
    const back = row("k", marked(again.id, ""), 4);
    checker.succeed(again, 4, WRITTEN);
    deliver(event(back), gone(back, 5));
    checker.sweep();
    expect(found).toEqual(["kv: one write, one revision"]);
  });

  it("explains no deletion that comes minutes later", () => {
    const kv = written();
    checker.fail(
      begin(() => ({ type: "delete", key: "k" })),
      "timeout",
      false,
    );
    time += 200_000;
    deliver(gone(kv, 3));
    checker.sweep();
    expect(found).toEqual(["kv: one write, one revision"]);
  });

  it("is matched to another deletion if that explains the whole history", () => {
    const kv = written();
    const whole = begin(() => ({ type: "delete", ...under("k") }));
    const one = begin(() => ({ type: "delete", key: "k" }));
    for (const call of [whole, one]) checker.fail(call, "timeout", false);
    const again = begin(put("k"));
    const other = begin(put("k2"));
    const back = row("k", marked(again.id, ""), 4);
    const beside = row("k2", marked(other.id, ""), 5);
    checker.succeed(again, 4, WRITTEN);
    checker.succeed(other, 5, WRITTEN);
    // The first fits both, the second the whole prefix only.
    deliver(gone(kv, 3), event(back), event(beside), gone(back, 6), gone(beside, 6));
    checker.sweep();
    expect(found).toEqual([]);
  });
});

describe("a lease", () => {
  const attached = (): Kv => {
    checker.leases.granted("7", 2, 0);
    const call = begin((id) => ({
      type: "put",
      key: "lease/a",
      value: marked(id, ""),
      lease: "7",
    }));
    checker.succeed(call, 2, WRITTEN);
    const kv = { ...row("lease/a", marked(call.id, ""), 2), lease: "7" };
    deliver(event(kv));
    return kv;
  };

  it("may end when its time is over", () => {
    const kv = attached();
    time = 2_500;
    deliver(gone(kv, 3));
    checker.finish();
    expect(found).toEqual([]);
  });

  it("may not end before", () => {
    const kv = attached();
    time = 1_500;
    deliver(gone(kv, 3));
    expect(found).toEqual(["lease: never early"]);
  });

  it("may not end before the time of its last keep-alive, however late that is answered", () => {
    const kv = attached();
    time = 2_500;
    deliver(gone(kv, 3));
    checker.leases.renewed("7", 2, 1_900);
    expect(found).toEqual(["lease: never early"]);
  });

  it("may end once its revocation was asked for", () => {
    const kv = attached();
    checker.leases.revoking("7", time);
    deliver(gone(kv, 3));
    expect(found).toEqual([]);
  });

  it("takes all its keys with it", () => {
    const kv = attached();
    const call = begin((id) => ({
      type: "put",
      key: "lease/b",
      value: marked(id, ""),
      lease: "7",
    }));
    checker.succeed(call, 3, WRITTEN);
    deliver(event({ ...row("lease/b", marked(call.id, ""), 3), lease: "7" }));
    time = 3_000;
    deliver(gone(kv, 4));
    expect(found).toEqual(["lease: ends once"]);
  });

  it("is not there any more for keys and keep-alives", () => {
    deliver(gone(attached(), 3));
    found = [];
    time = 5_000;
    checker.leases.used("7", 4_000);
    checker.leases.renewed("7", 2, 4_500);
    expect(found).toContain("lease: ends once");
  });

  it("is not missed by the store before its time", () => {
    checker.leases.granted("7", 2, 0);
    checker.leases.absent("7", 1_000);
    expect(found).toEqual(["lease: never early"]);
  });
});
