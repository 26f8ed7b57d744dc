import { describe, expect, it } from "vitest";
import { bytes, DrivenStore, interval } from "../../test/store/driven-store.js";
import { MvccStore } from "./mvcc-store.js";
import { type Steps, Turns } from "./turns.js";

/** Runs turns one at a time, with a clock that only `pass` advances. */
function driven(turnMs: number) {
  const queue: (() => void)[] = [];
  let nowMs = 0;
  return {
    options: { schedule: (turn: () => void) => queue.push(turn), now: () => nowMs, turnMs },
    pass: (ms: number) => {
      nowMs += ms;
    },
    /** False when there was none. */
    turn: () => {
      const next = queue.shift();
      next?.();
      return next !== undefined;
    },
  };
}

describe("Turns", () => {
  it("interleaves the steps of tasks, and starts none after the time budget", async () => {
    const { options, pass, turn } = driven(4);
    const turns = new Turns(options);
    const seen: string[] = [];
    function* work(name: string): Steps<string> {
      for (let i = 0; i < 3; i++) {
        seen.push(`${name}${i}`);
        pass(1);
        yield;
      }
      return name;
    }
    const both = Promise.all([turns.run(work("a")), turns.run(work("b"))]);
    expect(seen).toEqual([]);
    turn();
    expect(seen).toEqual(["a0", "b0", "a1", "b1"]);
    while (turn());
    expect(await both).toEqual(["a", "b"]);
  });

  it("runs a task that another task's callback starts", () => {
    const { options, turn } = driven(4);
    const turns = new Turns(options);
    const seen: string[] = [];
    function* work(name: string): Steps<string> {
      yield;
      return name;
    }
    turns.start(work("a"), (name) => {
      seen.push(name);
      turns.start(work("b"), (other) => seen.push(other));
    });
    while (turn());
    expect(seen).toEqual(["a", "b"]);
  });

  it("runs other tasks while one waits for a promise", async () => {
    const { options, turn } = driven(4);
    const turns = new Turns(options);
    let arrive = () => {};
    const arrival = new Promise<void>((resolve) => {
      arrive = resolve;
    });
    const seen: string[] = [];
    function* waiting(): Steps<void> {
      yield () => arrival;
      seen.push("waited");
      yield () => null;
      seen.push("had it");
    }
    turns.start(waiting(), () => {});
    while (turn());
    turns.start((function* (): Steps<void> {})(), () => seen.push("other"));
    while (turn());
    expect(seen).toEqual(["other"]);
    arrive();
    await arrival;
    while (turn());
    expect(seen).toEqual(["other", "waited", "had it"]);
  });

  it("passes on what a step throws, and goes on with the others", async () => {
    const { options, turn } = driven(0);
    const turns = new Turns(options);
    // biome-ignore lint/correctness/useYield: it ends before it could.
    function* bad(): Steps<void> {
      throw new Error("bad");
    }
    function* good(): Steps<number> {
      yield;
      return 1;
    }
    const [failed, done] = [turns.run(bad()), turns.run(good())];
    failed.catch(() => {});
    while (turn());
    await expect(failed).rejects.toThrow("bad");
    expect(await done).toBe(1);
  });
});

const KEYS = 5000;

function filled(options: ConstructorParameters<typeof MvccStore>[0]): DrivenStore {
  const kv = new DrivenStore(new MvccStore(options));
  for (let n = 0; n < KEYS; n++) kv.put(`k${n}`, "v".repeat(300));
  return kv;
}

async function read(chunks: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of chunks) {
    // Only made.
  }
}

describe("one turn", () => {
  it("frees at most 200 versions of a compaction", () => {
    const { options, turn } = driven(0);
    const kv = filled(options);
    kv.delete("k", "l");
    kv.compact(kv.store.revision);
    let turns = 0;
    for (let before = kv.store.stats.versions; turn(); before = kv.store.stats.versions) {
      expect(before - kv.store.stats.versions).toBeLessThanOrEqual(200);
      turns++;
    }
    expect(kv.store.stats.versions).toBe(KEYS);
    expect(turns).toBeGreaterThan(KEYS / 200);
  });

  it.each<[string, (store: MvccStore) => Promise<unknown>]>([
    ["HashKV", (store) => store.hash(0)],
    ["a range of everything", (store) => read(store.rangeChunks(interval("k", "l")))],
    ["a snapshot", (store) => read(store.snapshot())],
  ])("looks at no more than about 128 KiB for %s", async (_, begin) => {
    const { options, turn } = driven(0);
    const kv = filled(options);
    let isDone = false;
    const reading = begin(kv.store).finally(() => {
      isDone = true;
    });
    let turns = 0;
    while (!isDone) {
      if (turn()) turns++;
      else await new Promise(setImmediate);
    }
    await reading;
    expect(turns).toBeGreaterThanOrEqual((KEYS * 300) / 131_072 - 1);
  });

  it("is enough for shortRange, which returns the same result as range", () => {
    const kv = filled({});
    const asked = [
      { ...interval("k1", "k2"), limit: 10 },
      { ...interval("k1", "k2"), limit: 10, sortOrder: "descend" as const },
      { ...interval("k100", "k2"), countOnly: true },
      { ...interval("k49", "k499") },
      { key: bytes("k7"), revision: kv.store.revision - 20 },
    ];
    for (const request of asked) {
      expect(kv.store.shortRange(request)).toEqual(kv.store.range(request));
    }
    const long = [
      { ...interval("k", "l") },
      {
        ...interval("k", "l"),
        limit: 10,
        sortTarget: "mod" as const,
        sortOrder: "descend" as const,
      },
      { ...interval("k", "l"), limit: 10, minModRevision: KEYS },
      { ...interval("k", "l"), countOnly: true, revision: 100 },
    ];
    for (const request of long) expect(kv.store.shortRange(request)).toBeNull();
  });
});
