import { ClientError } from "@flotilla/client";
import { expect, it } from "vitest";
import { plainLines, withHiddenLines } from "./log-lines.js";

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
