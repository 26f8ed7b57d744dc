import { appendFile, mkdir, readdir, readFile, rm, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { type Clock, systemClock } from "../src/clock.js";
import type { JournalEntry } from "../src/index.js";
import { Journal } from "../src/journal/journal.js";
import { collect, temporaryDirectory } from "./support/harness.js";

const UNIT = "a.service";
const LIMITS = { segmentBytesMax: 8192, segmentMsMax: 60_000, segmentsMax: 2, unloadedMax: 1 };

async function openJournal(directory: string, limits = LIMITS): Promise<Journal> {
  const journal = new Journal(directory, limits, systemClock);
  await journal.open(UNIT);
  return journal;
}

function say(journal: Journal, message: string): void {
  journal.append(UNIT, { source: "stdout", identifier: "sh", pid: 7, message });
}

const numbers = (entries: readonly JournalEntry[]) => entries.map(({ message }) => message);

describe("journal", () => {
  it("gives back entries as they were, with growing cursors, after reopening too", async () => {
    const directory = await temporaryDirectory();
    const before = Date.now();
    const journal = await openJournal(directory);
    say(journal, 'tab\t "quotes" \u2028 \n two lines');
    await journal.closeAll();
    const again = await openJournal(directory);
    say(again, "second");
    const entries = await collect(again.read(UNIT));
    await again.closeAll();
    expect(entries[0]).toEqual({
      cursor: 1,
      timestamp: entries[0]?.timestamp,
      unit: UNIT,
      source: "stdout",
      identifier: "sh",
      pid: 7,
      priority: 6,
      message: 'tab\t "quotes" \u2028 \n two lines',
    });
    expect(entries[0]?.timestamp).toBeGreaterThanOrEqual(before);
    expect(entries[1]).toMatchObject({ cursor: 2, message: "second" });
  });

  it("reads the last lines, those after a cursor, those since a time", async () => {
    const directory = await temporaryDirectory();
    const journal = await openJournal(directory, {
      ...LIMITS,
      segmentBytesMax: 1000,
      segmentsMax: 50,
    });
    for (let i = 1; i <= 500; i += 1) {
      say(journal, `${i}`);
      if (i % 50 === 0) await collect(journal.read(UNIT, { lines: 1 }));
    }
    expect((await readdir(join(directory, UNIT))).length).toBeGreaterThan(5);
    const read = async (options: object) => numbers(await collect(journal.read(UNIT, options)));
    expect(await read({})).toHaveLength(500);
    expect(await read({ lines: 3 })).toEqual(["498", "499", "500"]);
    expect(await read({ lines: 333 })).toEqual(Array.from({ length: 333 }, (_, i) => `${168 + i}`));
    expect((await read({ afterCursor: 100 }))[0]).toBe("101");
    expect(await read({ lines: 0 })).toEqual([]);
    expect(await read({ lines: 1000 })).toHaveLength(500);
    expect(await read({ afterCursor: 498 })).toEqual(["499", "500"]);
    expect(await read({ afterCursor: 10, lines: 2 })).toEqual(["499", "500"]);
    expect(await read({ afterCursor: 500 })).toEqual([]);
    expect(await read({ sinceMs: Date.now() + 1000 })).toEqual([]);
    expect(await read({ sinceMs: 0 })).toHaveLength(500);
    await journal.closeAll();
  });

  it("filters by priority, and a tail counts only matching entries", async () => {
    const journal = await openJournal(await temporaryDirectory());
    for (let i = 1; i <= 100; i += 1) {
      const priority = i % 10 === 0 ? 3 : 7;
      const entry = { source: "stdout", identifier: "sh", pid: 7, message: `${i}` } as const;
      journal.append(UNIT, { ...entry, priority });
    }
    const errors = await collect(journal.read(UNIT, { priority: 4, lines: 2 }));
    expect(errors.map(({ message, priority }) => [message, priority])).toEqual([
      ["90", 3],
      ["100", 3],
    ]);
    await journal.closeAll();
  });

  it("closes a segment that has become old, and so forgets after a while", async () => {
    const directory = await temporaryDirectory();
    let now = 1_000_000;
    const clock = { ...systemClock, now: () => now };
    const journal = new Journal(directory, LIMITS, clock);
    await journal.open(UNIT);
    for (const message of ["a", "b", "c", "d"]) {
      say(journal, message);
      expect(numbers(await collect(journal.read(UNIT, { lines: 1 })))).toEqual([message]);
      now += 40_000;
    }
    // A segment a minute: a and b, then c and d.
    expect(numbers(await collect(journal.read(UNIT)))).toEqual(["a", "b", "c", "d"]);
    now += 60_000;
    say(journal, "e");
    expect(numbers(await collect(journal.read(UNIT)))).toEqual(["c", "d", "e"]);
    await journal.closeAll();
  });

  it("keeps no more than its segments", async () => {
    const directory = await temporaryDirectory();
    const journal = await openJournal(directory);
    for (let i = 1; i <= 2000; i += 1) {
      say(journal, `${i} ${"x".repeat(50)}`);
      if (i % 20 === 0) await collect(journal.read(UNIT, { lines: 1 }));
    }
    const entries = await collect(journal.read(UNIT));
    await journal.closeAll();
    expect(await readdir(join(directory, UNIT))).toHaveLength(2);
    expect(entries.at(-1)?.cursor).toBe(2000);
    expect(entries[0]?.cursor).toBeGreaterThan(1700);
    expect(entries.map(({ cursor }) => cursor)).toEqual(
      Array.from({ length: entries.length }, (_, i) => 2000 - entries.length + 1 + i),
    );
  });

  it("is followed over rotation until the signal aborts, from a cursor", async () => {
    const directory = await temporaryDirectory();
    const journal = await openJournal(directory, {
      ...LIMITS,
      segmentBytesMax: 500,
      segmentsMax: 1000,
    });
    for (let i = 1; i <= 10; i += 1) say(journal, `${i}`);
    const stop = new AbortController();
    const seen: string[] = [];
    let next = 11;
    for await (const { message } of journal.read(UNIT, {
      afterCursor: 7,
      follow: true,
      signal: stop.signal,
    })) {
      seen.push(message);
      if (next <= 200) say(journal, `${next++}`);
      if (message === "200") stop.abort();
    }
    expect(seen).toEqual(Array.from({ length: 193 }, (_, i) => `${i + 8}`));
    await journal.closeAll();
  });

  it.each([false, true])(
    "reports the lines that rotate away during a read (follow: %s)",
    async (follow) => {
      const journal = await openJournal(await temporaryDirectory(), { ...LIMITS, segmentsMax: 5 });
      const write = async (from: number, to: number): Promise<void> => {
        for (let i = from; i <= to; i += 1) {
          say(journal, `${i}`);
          if (i % 100 === 0) await collect(journal.read(UNIT, { lines: 1 }));
        }
      };
      await write(1, 800);
      let accounted = 0;
      let notices = 0;
      for await (const { source, message } of journal.read(UNIT, { follow })) {
        if (message === "1") await write(801, 4_000);
        if (source === "stdout") expect(Number(message)).toBe(++accounted);
        else {
          accounted += Number(/^(\d+) lines are missing/.exec(message)?.[1]);
          notices += 1;
        }
        if (accounted === 4_000) break;
      }
      await journal.closeAll();
      expect({ accounted, notices }).toEqual({ accounted: follow ? 4_000 : 800, notices: 1 });
    },
  );

  it("reports a rotated beginning only to a reader that wanted it", async () => {
    const journal = await openJournal(await temporaryDirectory());
    for (let i = 1; i <= 1_000; i += 1) say(journal, `${i}`);
    const read = async (options: object) =>
      numbers(await collect(journal.read(UNIT, { ...options, reportsRotated: true })));
    const [notice, first] = await read({});
    expect(notice).toMatch(`${Number(first) - 1} earlier lines are missing`);
    expect((await read({ afterCursor: 10 }))[0]).toMatch(`${Number(first) - 11} lines are missing`);
    expect(await read({ lines: 2 })).toEqual(["999", "1000"]);
    await journal.closeAll();
  });

  it("keeps the machine's bound at the cost of the largest journal", async () => {
    const directory = await temporaryDirectory();
    const limits = { ...LIMITS, segmentsMax: 100, totalBytesMax: 100_000 };
    const journal = await openJournal(directory, limits);
    await journal.open("flood.service");
    for (let i = 1; i <= 500; i += 1) say(journal, `${i}`);
    const origin = { source: "stdout", identifier: "sh", pid: 7 } as const;
    journal.appendLines("flood.service", origin, Array(3_000).fill("x".repeat(100)));
    await journal.closeAll();
    expect(await collect(journal.read(UNIT))).toHaveLength(500);
    const { length } = await readdir(join(directory, "flood.service"));
    expect(length).toBeGreaterThanOrEqual(9);
    expect(length).toBeLessThanOrEqual(11);
  });

  it("ends a follower when it is closed", async () => {
    const journal = await openJournal(await temporaryDirectory());
    const all = collect(journal.read(UNIT, { follow: true }));
    say(journal, "last");
    await journal.closeAll();
    expect(numbers(await all)).toEqual(["last"]);
  });

  it("mends a torn last line and skips a damaged one", async () => {
    const directory = await temporaryDirectory();
    const first = await openJournal(directory);
    say(first, "whole");
    await first.closeAll();
    const [name] = await readdir(join(directory, UNIT));
    const path = join(directory, UNIT, name ?? "");
    await appendFile(path, `garbage\n[2,17000,0,7,"sh","torn ${"x".repeat(500)}`);
    const again = await openJournal(directory);
    say(again, "after");
    expect(numbers(await collect(again.read(UNIT)))).toEqual(["whole", "after"]);
    expect(numbers(await collect(again.read(UNIT, { lines: 2 })))).toEqual(["whole", "after"]);
    await again.closeAll();
    expect(await readFile(path, "utf8")).not.toContain("xxx");
  });

  it("loses entries while the disk does not take them, and says how many", async () => {
    const directory = await temporaryDirectory();
    const journal = await openJournal(directory);
    // A file where the folder should be: every write fails, as on a full disk.
    await writeFile(join(directory, UNIT), "");
    for (let i = 1; i <= 5; i += 1) say(journal, `lost ${i}`);
    await expect(collect(journal.read(UNIT))).rejects.toThrow("ENOTDIR");
    await rm(join(directory, UNIT));
    say(journal, "back");
    const messages = numbers(await collect(journal.read(UNIT)));
    await journal.closeAll();
    expect(messages).toEqual(["5 journal entries were lost: they could not be written.", "back"]);
  });

  it("removes the oldest journals of units that are not open, while it runs", async () => {
    const directory = await temporaryDirectory();
    for (const name of ["x.service", "y.service"]) {
      await mkdir(join(directory, name));
      // Older than any that come, also for a file system that counts no fractions.
      await utimes(join(directory, name), 0, 0);
    }
    let elapse = (): void => expect.fail("nothing is due");
    const clock: Clock = {
      ...systemClock,
      setTimer: (_, run) => {
        elapse = run;
        return () => {};
      },
    };
    const journal = new Journal(directory, LIMITS, clock);
    const write = async (unit: string): Promise<void> => {
      await journal.open(unit);
      journal.append(unit, { source: "stdout", identifier: "sh", pid: 7, message: "mine" });
      await collect(journal.read(unit));
    };
    await write(UNIT);
    elapse();
    await expect.poll(() => readdir(directory)).toHaveLength(2);
    for (const name of ["b.service", "c.service"]) {
      await write(name);
      await journal.close(name);
    }
    elapse();
    // Opened while its folder may be on its way out.
    await write("b.service");
    await expect.poll(() => readdir(directory)).toEqual([UNIT, "b.service", "c.service"]);
    expect(numbers(await collect(journal.read("b.service"))).at(-1)).toBe("mine");
    await journal.closeAll();
  });
});

it("reports that old journals cannot be deleted", async () => {
  const file = join(await temporaryDirectory(), "file");
  await writeFile(file, "");
  const outcomes: string[] = [];
  const onTaskOutcome = (task, error) => void outcomes.push(`${task}: ${error?.code}`);
  await new Journal(file, LIMITS, systemClock, { onTaskOutcome }).closeAll();
  expect(outcomes).toEqual(["delete the logs of removed units: ENOTDIR"]);
});
