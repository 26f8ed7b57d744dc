import { setImmediate } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { FakeClock } from "../../test/support/fake-clock.js";
import { collect, temporaryDirectory } from "../../test/support/harness.js";
import { Journal } from "./journal.js";
import { PACED_ENTRIES } from "./reader.js";
import { JournalWriter, STALL_MS } from "./writer.js";

const UNIT = "a.service";
const LIMITS = { segmentBytesMax: 1 << 30, segmentMsMax: 1e9, segmentsMax: 2, unloadedMax: 1 };
const line = (message: string) => ({ source: "stdout", identifier: "a", pid: 1, message }) as const;

async function openJournal(): Promise<Journal> {
  const journal = new Journal(await temporaryDirectory(), LIMITS, new FakeClock(0));
  onTestFinished(() => journal.closeAll());
  await journal.open(UNIT);
  return journal;
}

it("loses nothing if the writer waits for room", async () => {
  const journal = await openJournal();
  for (let i = 0; i < 1_000; i++) {
    journal.append(UNIT, line("x".repeat(10_000)));
    await journal.room(UNIT);
  }
  const entries = await collect(journal.read(UNIT));
  expect(entries.map(({ message }) => message.length)).toEqual(Array(1_000).fill(10_000));
});

it("counts empty lines as a backlog", async () => {
  const journal = await openJournal();
  for (let i = 0; i < 40_000; i++) journal.append(UNIT, line(""));
  expect(journal.room(UNIT)).toBeInstanceOf(Promise);
});

it("stops holding a unit back if the disk stalls", async () => {
  const clock = new FakeClock(0);
  const writer = new JournalWriter(UNIT, await temporaryDirectory(), LIMITS, clock);
  const fill = () =>
    writer.append({ ...line(""), timestamp: 0, priority: 6 }, ["x".repeat(1 << 20)]);
  fill();
  await writer.room();
  // Only microtasks run from here on, so the write that has begun cannot end.
  fill();
  let hasRoom = false;
  void writer.room()?.then(() => (hasRoom = true));
  await Promise.resolve();
  expect(hasRoom).toBe(false);
  clock.pass(STALL_MS);
  await Promise.resolve();
  expect(hasRoom).toBe(true);
  await writer.close();
});

it("can be read while entries keep coming", async () => {
  const journal = await openJournal();
  journal.append(UNIT, line("first"));
  let isRead = false;
  const reading = journal.read(UNIT)[Symbol.asyncIterator]();
  const first = reading.next().finally(() => (isRead = true));
  while (!isRead) {
    journal.append(UNIT, line("more"));
    await setImmediate();
  }
  expect((await first).value.message).toBe("first");
  await reading.return?.();
});

it.each([{}, { lines: 2 }])("ends a read with %o at the entries that it found", async (options) => {
  const journal = await openJournal();
  for (const message of ["one", "two"]) journal.append(UNIT, line(message));
  const read: string[] = [];
  for await (const { message } of journal.read(UNIT, options)) {
    if (read.push(message) > 2) break;
    journal.append(UNIT, line("later"));
    await collect(journal.read(UNIT));
  }
  expect(read).toEqual(["one", "two"]);
});

it("paces long reads, but not a short tail", async () => {
  const journal = await openJournal();
  for (let i = 0; i < 8 * PACED_ENTRIES; i++) journal.append(UNIT, line("x".repeat(100)));
  let paces = 0;
  const pace = () => setImmediate().then(() => void paces++);
  await collect(journal.read(UNIT, { lines: 10 }, pace));
  expect(paces).toBe(0);
  let batches = 0;
  for await (const batch of journal.readBatches(UNIT, {}, pace)) {
    if (batch.length >= PACED_ENTRIES) expect(paces).toBe(++batches);
  }
  expect(batches).toBeGreaterThan(2);
});
