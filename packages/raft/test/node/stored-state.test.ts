import { setImmediate } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import {
  MemoryDisk,
  MemoryNetwork,
  type OpenStoredState,
  SnapshotStore,
  type StateChunks,
  type StoredState,
} from "../../src/node/index.js";
import { generator, member, openGroup, until, Words } from "./helpers.js";

const AT = { index: 70, term: 3 };
const CONF_STATE = {
  voters: [1],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};
const SNAPSHOT = { metadata: { ...AT, confState: CONF_STATE }, data: new Uint8Array([1, 2]) };

/** A state of `bytes`, and the chunks that it comes in: some empty, some of more than one piece. */
function someState(bytes: number, seed: number): { whole: Uint8Array; chunks: Uint8Array[] } {
  const random = generator(seed);
  const whole = Uint8Array.from({ length: bytes }, () => random() * 256);
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < bytes;) {
    const size = Math.floor(random() ** 3 * 600_000);
    chunks.push(whole.subarray(at, at + size));
    at += size;
  }
  return { whole, chunks };
}

function expectReads(state: StoredState, whole: Uint8Array): void {
  const random = generator(3);
  for (let n = 0; n < 200; n++) {
    const from = Math.floor(random() * whole.length);
    const length = Math.floor(random() ** 4 * (whole.length - from));
    expect(Buffer.compare(state.read(from, length), whole.subarray(from, from + length))).toBe(0);
  }
}

async function* stream(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

describe("the state in a snapshot file", () => {
  it("supports random reads after both a write and a restore", async () => {
    const { whole, chunks } = someState(3_000_000, 1);
    const store = await SnapshotStore.open(new MemoryDisk(), "s", "c");
    const { open } = await store.write(SNAPSHOT, stream(chunks));
    expectReads(await open(), whole);
    let restored: StoredState | undefined;
    await store.restore(AT, async (state, again) => {
      let position = 0;
      for await (const chunk of state) {
        expect(
          Buffer.compare(chunk, whole.subarray(position, position + chunk.length)),
          `chunk at ${position}`,
        ).toBe(0);
        position += chunk.length;
        // From now on the memory of each chunk is used again.
        if (position > 1_000_000) restored ??= await again();
      }
      expect(position).toBe(whole.length);
    });
    expectReads(restored!, whole);
    restored!.close();
    expect(() => restored!.read(0, 1)).toThrow("was closed");
    await store.close();
  });

  it("is fetched ahead, so that reading waits for no disk", async () => {
    const { whole, chunks } = someState(3_000_000, 4);
    const disk = new MemoryDisk();
    const store = await SnapshotStore.open(disk, "s", "c");
    const { open } = await store.write(SNAPSHOT, stream(chunks));
    const [state, other, closed] = [await open(), await open(), await open()];
    const [from, length] = [700_000, 900_000];
    const pending = state.prefetch(from, length);
    expect(state.prefetch(from + 5, 10)).not.toBeNull();
    await pending;
    expect(state.prefetch(from, length)).toBeNull();
    // Who reads on finds that the next ones have come.
    await state.prefetch(from + length, 300_000);
    for (let turn = 0; turn < 100; turn++) await setImmediate();
    expect(state.prefetch(from + length + 300_000, 600_000)).toBeNull();
    const ending = closed.prefetch(0, whole.length);
    closed.close();
    await ending;
    expect(closed.prefetch(0, 1)).toBeNull();
    for (const path of disk.paths()) {
      disk.overwrite(path, new Uint8Array(disk.content(path).length));
    }
    expect(Buffer.compare(state.read(from, length), whole.subarray(from, from + length))).toBe(0);
    // What cannot be read is told by who reads it.
    await other.prefetch(from, length);
    expect(() => other.read(from, length)).toThrow(/damaged/);
    await store.close();
  });

  it("does not overwrite chunks that were delivered before it was opened", async () => {
    const { whole, chunks } = someState(5_000_000, 2);
    const store = await SnapshotStore.open(new MemoryDisk(), "s", "c");
    await store.write(SNAPSHOT, stream(chunks));
    const kept: Uint8Array[] = [];
    await store.restore(AT, async (state, open) => {
      let position = 0;
      for await (const chunk of state) {
        if (position < 1_500_000) kept.push(chunk);
        else if (position < 2_000_000) await open();
        position += chunk.length;
      }
    });
    const bytes = Buffer.concat(kept);
    expect(Buffer.compare(bytes, whole.subarray(0, bytes.length))).toBe(0);
    await store.close();
  });

  it("is still there once newer snapshots took its place, and damage ends the member", async () => {
    const disk = new MemoryDisk();
    const stateMachine = new StoredWords();
    await using group = await openGroup({
      id: 1,
      members: [member(1)],
      transport: new MemoryNetwork().transport(1),
      storage: { directory: "d", disk },
      stateMachine,
      snapshotEntries: 20,
      keepEntries: 1,
    });
    const files = (): string[] => disk.paths().filter((path) => path.endsWith(".snap"));
    await until("it leads", () => group.isLeader);
    for (let n = 0; stateMachine.stored.length < 4; n++) await group.propose(`word ${n}`);
    const { state, text } = stateMachine.stored[0]!;
    await until("the first file is gone", () => files().length === 2);
    expect(Buffer.from(state.read(0, text.length)).toString()).toBe(text);
    const fatal = new Promise<Error>((resolve) => group.on("fatal", resolve));
    const newest = files().sort().at(-1)!;
    const content = disk.content(newest);
    content[content.length - 12]! ^= 1;
    disk.overwrite(newest, content);
    expect(() => stateMachine.stored.at(-1)!.state.read(0, 1)).toThrow(/damaged/);
    expect((await fatal).message).toMatch(newest);
    await expect(group.propose("more")).rejects.toMatchObject({ code: "corrupt" });
  });
});

/** Words that can be read from each of their snapshots. */
class StoredWords extends Words {
  readonly stored: { readonly state: StoredState; readonly text: string }[] = [];

  override snapshot(): ReturnType<Words["snapshot"]> & StateChunks {
    const text = JSON.stringify(this.words);
    const stored = async (open: OpenStoredState): Promise<void> => {
      this.stored.push({ state: await open(), text });
    };
    return Object.assign(super.snapshot(), { stored });
  }
}
