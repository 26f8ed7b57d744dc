import { expect, it } from "vitest";
import { tally, UPLOAD_BYTES } from "./writes.js";

const write = (id: string, failure?: string, waitMs = 1) => ({ id, failure, waitMs });
const once = { rows: ["a"], items: ["a"], uploads: { a: UPLOAD_BYTES } };

it("tells interrupted transactions from other failures, and counts neither as lost", () => {
  const writes = [
    write("a", undefined, 900),
    write("b", "500 InterruptedTransaction: closed"),
    write("c", "500 OperationalError: refused"),
    write("d", "socket hang up"),
  ];
  expect(tally(writes, once)).toEqual({
    writes: 4,
    interrupted: 1,
    failed: 2,
    lost: 0,
    doubled: 0,
    longestWaitMs: 900,
  });
});

it.each([{ rows: [] }, { items: [] }, { uploads: {} }, { uploads: { a: 1 } }])(
  "finds a lost write in %j",
  (damage) => expect(tally([write("a")], { ...once, ...damage }).lost).toBe(1),
);

it.each([{ rows: ["a", "a"] }, { items: ["a", "a"] }, { uploads: { a: 2 * UPLOAD_BYTES } }])(
  "finds a doubled write in %j, even if it failed",
  (damage) => expect(tally([write("a", "502")], { ...once, ...damage }).doubled).toBe(1),
);

it("expects only the file from an application without databases", () => {
  const writes = [write("a"), write("b")];
  expect(tally(writes, { uploads: once.uploads }).lost).toBe(1);
});
