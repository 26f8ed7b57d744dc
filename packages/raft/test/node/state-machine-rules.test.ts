import { text as textOf } from "node:stream/consumers";
import { describe, expect, it, vi } from "vitest";
import { MemoryDisk, MemoryNetwork } from "../../src/node/index.js";
import { leaderOf, member, type Options, openGroup, until, Words } from "./helpers.js";

async function openAlone(stateMachine: Options["stateMachine"], options: Partial<Options> = {}) {
  const transport = new MemoryNetwork().transport(1);
  const group = await openGroup({
    id: 1,
    members: [member(1)],
    transport,
    stateMachine,
    ...options,
  });
  await group.waitForLeader();
  return group;
}

/** Its snapshots read the live state, one word at a time, and stop after the first until `resume`. */
class SlowWords extends Words {
  isPaused = false;
  resume = (): void => {};

  override async *snapshot(): AsyncGenerator<Uint8Array> {
    for (const [at, word] of this.words.entries()) {
      yield Buffer.from(`${word} `);
      if (at > 0 || this.isPaused) continue;
      this.isPaused = true;
      await new Promise<void>((resolve) => {
        this.resume = resolve;
      });
    }
  }

  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.words = (await textOf(chunks)).split(" ").slice(0, -1);
  }
}

describe("a snapshot", () => {
  it("is the state at its index, although it reads the live state", async () => {
    const storage = { directory: "data", disk: new MemoryDisk() };
    const machine = new SlowWords();
    {
      await using group = await openAlone(machine, { storage });
      await group.propose("a");
      const taken = group.takeSnapshot();
      await until("the snapshot has begun", () => machine.isPaused);
      const { commit } = group.status();
      const later = group.propose("b");
      await until("the write is committed", () => group.status().commit > commit);
      machine.resume();
      await Promise.all([taken, later]);
    }
    const restarted = new SlowWords();
    await using group = await openAlone(restarted, { storage });
    await group.readBarrier();
    expect(restarted.words).toEqual(["a", "b"]);
  });

  it("that does not end is named when a proposal times out", async () => {
    const machine = new SlowWords();
    let offsetMs = 0;
    const clock = { setTimeout, clearTimeout, now: () => performance.now() + offsetMs };
    await using group = await openAlone(machine, { clock });
    await group.propose("a");
    const taken = group.takeSnapshot();
    await until("the snapshot has begun", () => machine.isPaused);
    const { commit } = group.status();
    const failure = group.propose("b").catch((error) => error);
    await until("the write is committed", () => group.status().commit > commit);
    offsetMs = 3_600_000;
    taken.catch(() => {});
    const { message } = await failure;
    machine.resume();
    expect(message).toContain("mark them as isolated");
    expect(await group.propose("c")).toBe(3);
  });

  it("of a fixed view fails no write, however long it takes", async () => {
    const machine = new SlowWords();
    const copy = new SlowWords();
    machine.snapshot = () => Object.assign(copy, { words: [...machine.words] }).snapshot();
    let offsetMs = 0;
    const clock = { setTimeout, clearTimeout, now: () => performance.now() + offsetMs };
    await using group = await openAlone(machine, { clock, requestTimeoutMs: 3_600_000 });
    await group.propose("a");
    const taken = group.takeSnapshot();
    await until("the snapshot has begun", () => copy.isPaused);
    const { commit } = group.status();
    const later = group.propose("b");
    await until("the write is committed", () => group.status().commit > commit);
    expect(machine.words).toEqual(["a"]);
    offsetMs = 1_800_000;
    expect(await later).toBe(2);
    copy.resume();
    await taken;
  });

  it("that is isolated lets writes continue", async () => {
    const machine = new SlowWords();
    const live = machine.snapshot.bind(machine);
    machine.snapshot = () => Object.assign(live(), { isolated: true });
    await using group = await openAlone(machine);
    await group.propose("a");
    const taken = group.takeSnapshot();
    await until("the snapshot has begun", () => machine.isPaused);
    expect(await group.propose("b")).toBe(2);
    machine.resume();
    await taken;
  });

  it("is read whole before the leader's snapshot replaces the state", async () => {
    const network = new MemoryNetwork();
    const machines = [new SlowWords(), new SlowWords(), new SlowWords()];
    for (const machine of machines.slice(0, 2)) machine.isPaused = true;
    const groups = await Promise.all(
      machines.map((stateMachine, at) =>
        openGroup({
          id: at + 1,
          transport: network.transport(at + 1),
          stateMachine,
          keepEntries: 1,
        }),
      ),
    );
    const [slow, follower] = [machines[2], groups[2]];
    try {
      await (await leaderOf(groups)).propose("a");
      await follower.readBarrier();
      const restore = vi.spyOn(slow, "restore");
      follower.takeSnapshot().catch(() => {});
      await until("the snapshot has begun", () => slow.isPaused);
      network.isolate(3);
      const leader = await leaderOf(groups.slice(0, 2));
      for (const word of "bcde") await leader.propose(word);
      const index = await leader.takeSnapshot();
      network.heal();
      await until("the leader's snapshot has arrived", () => follower.status().commit >= index);
      for (const word of "fghij") await leader.propose(word);
      expect(restore).not.toHaveBeenCalled();
      slow.resume();
      await until("it has caught up", () => slow.words.join("") === "abcdefghij");
      expect(restore).toHaveBeenCalledOnce();
    } finally {
      slow.resume();
      await Promise.all(groups.map((group) => group.close()));
    }
  });

  it.each([
    ["bytes", () => Buffer.from("state")],
    ["a promise", async () => Buffer.from("state")],
    ["array buffers", () => [new ArrayBuffer(4)]],
  ])("is refused if it gives %s, and the log is kept", async (_, snapshot) => {
    await using group = await openAlone(Object.assign(new Words(), { snapshot }));
    await group.propose("a");
    group.takeSnapshot().catch(() => {});
    await until(
      "it has ended",
      () => !!(group.status().snapshotError ?? group.status().snapshotIndex),
    );
    expect(group.status().snapshotError?.message).toContain("yield Uint8Arrays");
    expect(group.status().snapshotIndex).toBe(0);
    expect(await group.propose("b")).toBe(2);
  });
});

describe("a caller", () => {
  const withApply = (apply: unknown) => Object.assign(new Words(), { apply });

  it("gets its own result if apply skips the entries without a command", async () => {
    await using group = await openAlone(
      withApply((entries) => entries.flatMap(({ command }) => command ?? [])),
    );
    await group.propose("first");
    const calls = [group.addLearner(member(2)), group.propose("ann"), group.propose("bob")];
    expect(await Promise.all(calls)).toEqual([undefined, "ann", "bob"]);
  });

  it("gets undefined if apply has no results", async () => {
    await using group = await openAlone(withApply(() => []));
    expect(await group.propose("ann")).toBeUndefined();
  });

  it("never gets another's result if apply skips a command, and the member keeps running", async () => {
    await using group = await openAlone(
      withApply((entries) => entries.map(({ command }) => command).filter((one) => one !== "ann")),
    );
    const both = () => Promise.all([group.propose("ann"), group.propose("bob")]);
    expect(await both()).toEqual([undefined, undefined]);
    expect(await both()).toEqual([undefined, "bob"]);
  });

  it("can replay a log if apply returns one result for any batch", async () => {
    const storage = { directory: "data", disk: new MemoryDisk() };
    const lastOnly = () => {
      const words = new Words();
      return withApply((entries) => words.apply(entries).slice(-1));
    };
    {
      await using group = await openAlone(lastOnly(), { storage });
      for (const word of "abc") await group.propose(word);
    }
    await using group = await openAlone(lastOnly(), { storage });
    expect(await group.propose("d")).toBe(4);
  });

  it("can use an async apply only if it awaits nothing", async () => {
    await using group = await openAlone(withApply(async () => {}));
    expect(await group.propose("ann")).toBeUndefined();
    await expect(openAlone(withApply(async () => await []))).rejects.toThrow("must not be async");
  });

  it("can list a member twice, but not with two addresses", async () => {
    await using group = await openAlone(new Words(), { members: [member(1), member(1)] });
    expect(await group.propose("a")).toBe(1);
    const members = [member(1, "host-1"), member(1, "host-2")];
    await expect(openAlone(new Words(), { members })).rejects.toThrow("1 with two addresses");
  });
});

describe("a member without a leader", () => {
  it("names the voters that it does not hear from, until it has a leader", async () => {
    const network = new MemoryNetwork();
    const members = [1, 2, 3, 4].map((id) => member(id, `host-${id}`));
    const open = (id: number) =>
      openGroup({ id, members, transport: network.transport(id), stateMachine: new Words() });
    await using _second = await open(2);
    await using first = await open(1);
    const reported = vi.fn();
    first.on("unreachable", reported);
    await expect.poll(() => first.status().unreachable).toEqual([3, 4]);
    const named = "hears nothing from member 3 at host-3, member 4 at host-4; check";
    expect(reported.mock.lastCall[0].message).toContain(named);
    await expect(first.propose("a")).rejects.toThrow(named);
    await using _third = await open(3);
    await first.waitForLeader();
    expect(first.status().unreachable).toEqual([]);
  });

  it("says that new addresses in its options are not in use", async () => {
    const storage = { directory: "data", disk: new MemoryDisk() };
    const open = (host: string) =>
      openGroup({
        id: 1,
        storage,
        stateMachine: new Words(),
        members: [1, 2].map((id) => member(id, `${host}-${id}`)),
        transport: new MemoryNetwork().transport(1),
      });
    await (await open("old")).close();
    await using group = await open("new");
    await expect.poll(() => group.status().unreachable).toEqual([2]);
    await expect(group.propose("a")).rejects.toThrow(/old-2; these addresses come from the log/);
  });
});
