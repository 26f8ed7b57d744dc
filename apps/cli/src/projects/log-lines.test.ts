import { ClientError } from "@flotilla/client";
import { expect, it } from "vitest";
import { plainLines, shownLines, withHiddenLines } from "./log-lines.js";

const STARTED = { source: "supervisor", event: "started", message: "Started web." };
const printed = (message) => ({ source: "stdout", message });

it.for([
  { journal: [printed("a"), STARTED], lines: 1, shown: ["a"] },
  { journal: [printed("a"), STARTED], lines: 5, shown: ["a"] },
  { journal: [printed("a"), printed("b"), STARTED, printed("c")], lines: 2, shown: ["b", "c"] },
  { journal: [printed("a"), printed("b")], lines: 1, shown: ["b"] },
])("has a follower of $lines lines show $shown", async ({ journal, lines, shown }) => {
  async function* read(query) {
    expect(query.follow).toBe(false);
    yield journal.slice(-query.lines);
  }
  const query = await withHiddenLines({ follow: true, lines }, read);
  const followed = plainLines(journal.slice(-query.lines));
  expect(followed.map(({ message }) => message)).toEqual(shown);
});

it("leaves a container without a machine to the follower", async () => {
  const read = () => {
    throw new ClientError("not-found", "it has no machine");
  };
  expect(await withHiddenLines({ lines: 1 }, read)).toEqual({ lines: 1 });
});

it.for([
  { written: 30, count: 0, reads: 1 },
  { written: 30, count: 25, reads: 1 },
  { written: 30, count: 100_000, reads: 1 },
  { written: 50_010, count: 50_000, reads: 2 },
  { written: 50_000, count: 100_000, reads: 2 },
])("shows the last $count of $written lines in $reads reads", async ({ written, count, reads }) => {
  const messages = Array.from({ length: written }, (_, index) => String(index));
  let calls = 0;
  async function* read() {
    calls += 1;
    for (let at = 0; at < written; at += 7) {
      yield [...messages.slice(at, at + 7).map(printed), STARTED];
    }
  }
  const shown = (await Array.fromAsync(shownLines(read, count))).flat();
  expect(shown.map(({ message }) => message)).toEqual(messages.slice(Math.max(0, written - count)));
  expect(calls).toBe(reads);
});
