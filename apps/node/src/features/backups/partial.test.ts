import { expect, it } from "vitest";
import { newestComplete, partialNotices } from "./partial.js";

const OWN = { cluster: "c", lineage: "own" };
const PARTIAL = { partial: "yes" };
const BARE = { partial: "unmounted", lostMounts: ["/srv"] };
const UNKNOWN = { partial: "unknown" };

/** Returns the texts of the consequences. */
const refusals = (chosen, facts) =>
  partialNotices(chosen, facts).flatMap(({ message, hint }) =>
    message ? `${message}; ${hint}` : [],
  );

it.for([
  ["the newest backup if it is complete", [PARTIAL, {}], "b1", []],
  ["the newest complete backup", [{}, {}, PARTIAL, PARTIAL], "b1", ["--backup b3"]],
  ["a partial backup if there is no other", [PARTIAL, PARTIAL], "b1", ["which is partial"]],
  ["the newest backup although its journal was hidden", [{}, UNKNOWN], "b1", ["may lack"]],
  ["such a backup before a partial one", [{}, UNKNOWN, PARTIAL], "b1", ["may lack", "--backup b2"]],
  ["a backup of a changing folder", [{}, { partial: "changed" }], "b1", ["a program renamed"]],
  [
    "the last backup that had its disk",
    [{}, {}, BARE],
    "b1",
    ["was mounted at /srv; choose with --backup b1, or --backup b2"],
  ],
  ["that one even if it is partial", [PARTIAL, BARE], "b0", ["lacks its journal", "--backup b1"]],
  ["a backup of a damaged repository", [{}, { partial: "damaged" }], "b1", []],
  ["a repaired backup", [{}, { content: "rewritten" }], "b1", ["so it may lack files"]],
  ["nothing of a trial", [PARTIAL, { lineage: "trial" }], "b0", ["which is partial"]],
])("restores %s", ([, series, backup, warnings]) => {
  const item = { ...OWN, item: "volume:db", volume: "db" };
  const all = series.map((tags, time) => ({ ...item, time, backup: `b${time}`, ...tags }));
  const chosen = [...newestComplete(all, OWN).values()];
  expect(chosen).toMatchObject([{ backup }]);
  expect(refusals(chosen, { good: all, items: [] })).toEqual(
    warnings.map((text) => expect.stringContaining(text)),
  );
});

// A state's third word is the number of items that its backup was meant to have.
it.for([
  ["one finished backup", ["db 1", "photos 1", "cluster 1 3"], undefined],
  ["one that lacks only the cluster's state", ["cluster 1 1", "db 2", "photos 2"], undefined],
  [
    "one of data with its own schedule",
    ["weekly 1", "cluster 1 2", "db 2", "cluster 2 2"],
    undefined,
  ],
  ["one of only such data", ["db 1", "cluster 1 2", "weekly 2", "cluster 2 2"], undefined],
  [
    "a complete backup that skipped an upload",
    ["db 1", "photos 1", "cluster 1 3", "db 2", "cluster 2 2"],
    "photos comes from backup b1",
  ],
  [
    "such a backup, and then one of data with its own schedule",
    ["photos 1", "cluster 1 2", "db 2", "cluster 2 2", "weekly 3", "cluster 3 2"],
    "photos comes from backup b1",
  ],
  [
    "such a one, if the other data's last backup has failed",
    ["failed 1", "cluster 1 2", "db 2", "cluster 2 2"],
    "failed comes from backup b1",
  ],
  [
    "a backup during which the server was lost",
    ["db 1", "photos 1", "cluster 1 3", "db 2"],
    "photos comes from backup b1 of day 1, and db from the later backup b2 of day 2; --backup b1 restores the last finished backup",
  ],
  [
    "one during which a worker was lost",
    ["photos 1", "cluster 1 2", "db 2", "cluster 2 3"],
    "photos comes from backup b1",
  ],
])("refuses only data that a backup has missed, after %s", ([, saved, text]) => {
  const good = saved.map((entry) => {
    const [item, day, items] = entry.split(" ");
    return { ...OWN, item, items, time: Number(day), backup: `b${day}`, began: `day ${day}` };
  });
  const data = [...newestComplete(good, OWN).values()].filter(({ item }) => item !== "cluster");
  const own = ["weekly", "failed"].map((key) => ({ key, schedule: "weekly" }));
  const items = [{ key: "db" }, { key: "photos" }, ...own];
  const facts = { good, items, hasFailed: (item) => item === "failed" };
  expect(refusals(data, facts)).toEqual(text ? [expect.stringContaining(text)] : []);
});
