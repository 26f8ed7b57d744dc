import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MvccStore } from "../../src/store/mvcc-store.js";
import { commandAt, someCommand, someKey } from "./commands.js";
import { bytes, DrivenStore, shown, text } from "./driven-store.js";
import { ModelStore } from "./model.js";

/** Turns are taken when the test says so, until it lets them go by themselves. */
function manual(): { kv: DrivenStore; runTurns: (most: number) => void; release: () => void } {
  const turns: (() => void)[] = [];
  let isFree = false;
  const schedule = (turn: () => void) => {
    if (isFree) setImmediate(turn);
    else turns.push(turn);
  };
  const kv = new DrivenStore(new MvccStore({ schedule }));
  const runTurns = (most: number) => {
    for (let i = 0; i < most && turns.length > 0; i++) turns.shift()!();
  };
  const release = () => {
    isFree = true;
    for (const turn of turns.splice(0)) setImmediate(turn);
  };
  return { kv, runTurns, release };
}

const commands = fc.array(someCommand, { maxLength: 60 });

/** Number of commands between scrubs and between reloads; 0 means never. */
const pace = fc.record({ scrubEvery: fc.nat(3), reloadEvery: fc.constantFrom(0, 5, 17) });
type Pace = typeof pace extends fc.Arbitrary<infer Value> ? Value : never;

async function play(
  given: ReturnType<typeof someCommand.generate>["value"][],
  { scrubEvery, reloadEvery }: Pace,
) {
  const { kv, runTurns, release } = manual();
  const model = new ModelStore();
  for (const [at, command] of given.entries()) {
    const real = commandAt(model.compactRevision, command);
    model.apply(real, kv.apply(real));
    if (scrubEvery > 0 && at % scrubEvery === 0) runTurns(100);
    if (reloadEvery > 0 && at % reloadEvery === reloadEvery - 1) await kv.reload(() => runTurns(1));
  }
  return { kv, model, release };
}

async function* chunksOf(all: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* all;
}

describe("the store and a list of everything that happened", () => {
  it("agree on every revision that can be read", async () => {
    await fc.assert(
      fc.property(commands, pace, someKey, someKey, async (given, paced, from, to) => {
        const { kv, model } = await play(given, paced);
        expect(kv.store.revision).toBe(model.revision);
        for (let at = Math.max(1, model.compactRevision); at <= model.revision; at++) {
          const request = { key: bytes(from), rangeEnd: bytes(to), revision: at };
          const expected = model.range(from, to, at);
          const found = kv.store.range(request);
          expect(found.count).toBe(expected.length);
          expect(
            found.kvs.map((pair) => ({
              key: text(pair.key),
              value: text(pair.value),
              mod: pair.modRevision,
              create: pair.createRevision,
              version: pair.version,
              lease: pair.lease,
            })),
          ).toEqual(expected);
          const limited = kv.store.range({ ...request, limit: 2 });
          expect(limited.kvs).toEqual(found.kvs.slice(0, 2));
          expect([limited.more, limited.count]).toEqual([expected.length > 2, expected.length]);
        }
      }),
      { numRuns: 100 },
    );
  });

  it("agree on history from the compacted revision on", async () => {
    await fc.assert(
      fc.property(commands, pace, async (given, paced) => {
        const { kv, model } = await play(given, paced);
        const start = Math.max(1, model.compactRevision);
        const key = bytes("\0");
        const options = { prevKv: true, maxRevisions: 1000 };
        const seen = kv.store.history(key, key, start, options).flatMap(({ revision, events }) =>
          events.map((event) => ({
            revision,
            key: text(event.kv.key),
            value: event.type === "put" ? text(event.kv.value) : null,
            previous: event.prevKv === null ? null : text(event.prevKv.value),
          })),
        );
        const expected = model
          .events(start)
          .map((e) => (e.revision <= model.compactRevision ? { ...e, previous: null } : e));
        expect(seen).toEqual(expected);
      }),
      { numRuns: 100 },
    );
  });

  it("agree on leases", async () => {
    await fc.assert(
      fc.property(commands, pace, async (given, paced) => {
        const { kv, model } = await play(given, paced);
        const live = model.range("", "\0", Number.POSITIVE_INFINITY);
        for (const id of [1n, 2n]) {
          const lease = kv.store.lease(id);
          expect(lease !== undefined).toBe(model.leases.has(id));
          const keys = live.filter((version) => version.lease === id).map(({ key }) => key);
          expect(lease?.keys.map(text) ?? []).toEqual(keys);
        }
      }),
      { numRuns: 80 },
    );
  });
});

describe("hash", () => {
  it("does not depend on batches, rows, reloads or how far scrubbing came", async () => {
    await fc.assert(
      fc.property(commands, async (given) => {
        const scrubbed = await play(given, { scrubEvery: 1, reloadEvery: 5 });
        const plain = await play(given, { scrubEvery: 0, reloadEvery: 0 });
        plain.release();
        scrubbed.release();
        const { store } = plain.kv;
        const { revision } = store;
        const at = Math.max(store.compactRevision, Math.ceil(revision / 2));
        for (const asked of [0, at]) {
          expect(await store.hash(asked)).toEqual(await scrubbed.kv.store.hash(asked));
        }
      }),
      { numRuns: 80 },
    );
  });

  it("tells any two contents apart", async () => {
    const one = new DrivenStore();
    const other = new DrivenStore();
    one.put("a", "1");
    other.put("a", "2");
    expect((await one.store.hash(0)).hash).not.toBe((await other.store.hash(0)).hash);
  });
});

describe("snapshot", () => {
  it("restores to the same state, history and leases, and the two go on alike", async () => {
    await fc.assert(
      fc.property(commands, commands, pace, async (given, later, paced) => {
        const { kv, model, release } = await play(given, paced);
        release();
        const copy = new DrivenStore();
        const at = { index: kv.store.appliedIndex, term: kv.store.appliedTerm };
        await copy.store.restore(kv.store.snapshot(), at);
        await expectSame(copy, kv);
        for (const command of later) {
          const real = commandAt(model.compactRevision, command);
          const result = kv.apply(real);
          expect(copy.apply(real)).toEqual(result);
          model.apply(real, result);
        }
        await Promise.all([copy.store.scrubbed()]);
        await expectSame(copy, kv);
      }),
      { numRuns: 60 },
    );
  });

  it("shows the moment it was taken, whatever is written, deleted or compacted meanwhile", async () => {
    await fc.assert(
      fc.property(commands, commands, async (given, meanwhile) => {
        const { kv, model, release } = await play(given, { scrubEvery: 2, reloadEvery: 0 });
        release();
        const frozen = new DrivenStore();
        await frozen.store.restore(kv.store.snapshot(), { index: 1, term: 1 });
        const chunks: Uint8Array[] = [];
        const snapshot = kv.store.snapshot();
        for (const command of meanwhile) kv.apply(commandAt(model.compactRevision, command));
        for await (const chunk of snapshot) chunks.push(chunk);
        const copy = new DrivenStore();
        await copy.store.restore(chunksOf(chunks), { index: 1, term: 1 });
        await expectSame(copy, frozen);
      }),
      { numRuns: 60 },
    );
  });
});

async function expectSame(one: DrivenStore, other: DrivenStore): Promise<void> {
  const seen = async ({ store }: DrivenStore) => ({
    hash: await store.hash(0),
    leases: store.leases(),
    applied: [store.appliedIndex, store.appliedTerm],
    kvs: shown(store.range({ key: bytes("\0"), rangeEnd: bytes("\0") }).kvs),
    history: store.history(bytes("\0"), bytes("\0"), store.compactRevision, {
      prevKv: true,
      maxRevisions: 1000,
    }),
  });
  expect(sorted(await seen(one))).toEqual(sorted(await seen(other)));
}

/** Leases come in the order they were granted or read. */
function sorted<Seen extends { leases: readonly { readonly id: bigint }[] }>(seen: Seen): Seen {
  return { ...seen, leases: [...seen.leases].sort((a, b) => Number(a.id - b.id)) };
}
