import { expect, it } from "vitest";
import { judgeWithResults } from "../controller/unknown-snapshots.js";
import { judge, verdictsTag } from "./verdicts.js";

const snapshot = (id, more = {}) => ({
  id,
  item: id,
  fingerprint: id,
  tree: "tree",
  backup: "b",
  lineage: "own",
  time: 10,
  ...more,
});
const provisional = (id, more = {}) => snapshot(id, { provisional: "yes", ...more });
const note = (tags) => snapshot("draft", tags);
const state = (items) => snapshot("cluster", { items });
/** Two of restic's commands have changed its ID. */
const LOST_ID = { id: "third", original: "second" };

it.for([
  ["good", "all of its backup was confirmed", [state("2"), note({ confirms: "db" })]],
  ["unknown", "the backup was not finished", [note({ confirms: "db" })]],
  ["unknown", "a deleted snapshot may be the confirmed one", [state("3"), note({ confirms: "x" })]],
  ["unknown", "another one is", [state("3"), provisional("x"), note({ confirms: "x" })]],
  ["unknown", "it may be the rejected one", [state("2"), note({ confirms: "x", rejects: "db" })]],
])("calls a provisional snapshot that has lost its ID %s if %s", ([verdict, , others]) => {
  expect(judge([provisional("db", LOST_ID), ...others], [])[0].verdict).toBe(verdict);
});

it("finds the confirmation of a snapshot by the ID that it had before restic tagged it", () => {
  const tagged = provisional("db", { id: "second", original: "db" });
  expect(judge([tagged, note({ confirms: "db" })], [])[0].verdict).toBe("good");
});

it.for([
  ["tree", "intact"],
  ["other", "rewritten"],
])("knows a snapshot with the tree %s from a saved state, without its note", ([tree, content]) => {
  const verdicts = verdictsTag(judge([provisional("db"), note({ confirms: "db" })], []));
  const later = snapshot("cluster", { backup: "later", verdicts });
  const [judged] = judge([provisional("db", { ...LOST_ID, tree }), later], []);
  expect(judged).toMatchObject({ verdict: "good", content });
});

it("does not take a rejected snapshot that has lost its ID for a good one", () => {
  const all = [snapshot("db", LOST_ID), snapshot("other"), note({ rejects: "db" })];
  expect(judge(all, []).map(({ verdict }) => verdict)).toEqual(["unknown", "good", "good"]);
});

it.for([
  ["rejected", "its item has had no success since", { last: { at: 5 } }],
  ["rejected", "its item has never had one", {}],
  ["good", "it is the last success", { last: { at: 10, snapshot: "db" } }],
  ["unknown", "there was a later success", { last: { at: 20, snapshot: "later" } }],
  ["unknown", "its item's result is missing", undefined],
  ["unknown", "it is partial", { last: { at: 5 } }, { partial: "yes" }],
  ["unknown", "another cluster has made it", { last: { at: 5 } }, { lineage: "other" }],
])("calls an unconfirmed snapshot %s if %s", ([verdict, , result, tags]) => {
  const view = { records: { backupResult: new Map(result && [["db", { value: result }]]) } };
  const [judged] = judgeWithResults(view, { lineage: "own", since: 0 }, [provisional("db", tags)]);
  expect(judged.verdict).toBe(verdict);
});
