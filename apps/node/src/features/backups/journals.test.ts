import { expect, it } from "vitest";
import { databaseAmong, suffixesInEffect } from "./journals.js";

const file = (path, bytes = 1) => ({ path, type: "file", bytes });
const directory = (path) => ({ path, type: "directory", bytes: 0 });
const FILES = [
  ...[file("db"), file("db-wal"), file("db-shm"), file("idle"), file("idle-journal", 0)],
  ...[file("notes"), directory("notes-journal"), directory("trip"), file("trip-journal")],
];

it.each(["db", "db-wal", "db-shm", "db-journal"])("finds the whole database of %s", (name) => {
  expect(databaseAmong(FILES, name)).toEqual({
    name: "db",
    saved: [file("db-wal"), file("db-shm")],
    absent: ["db-journal"],
  });
});

it("takes no directory for a database or a journal", () => {
  expect(databaseAmong(FILES, "trip")).toBeUndefined();
  expect(databaseAmong(FILES, "notes-journal")).toBeUndefined();
  expect(databaseAmong(FILES, "trip-journal").name).toBe("trip-journal");
  expect(databaseAmong(FILES, "notes")).toMatchObject({
    saved: [],
    absent: ["notes-wal", "notes-shm"],
  });
});

it("counts only the journals that can have changes", () => {
  expect(suffixesInEffect(databaseAmong(FILES, "db"))).toEqual(["-wal"]);
  expect(suffixesInEffect(databaseAmong(FILES, "idle"))).toEqual([]);
});
