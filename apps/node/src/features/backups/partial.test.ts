import { expect, it } from "vitest";
import { newestComplete, partialWarnings } from "./partial.js";

const OWN = { cluster: "c", lineage: "own" };
const PARTIAL = { partial: "yes" };
const BARE = { partial: "unmounted", lostMounts: ["/srv"] };
const UNKNOWN = { partial: "unknown" };

it.for([
  ["the newest backup if it is complete", [PARTIAL, {}], "b1", []],
  ["the newest complete backup", [{}, {}, PARTIAL, PARTIAL], "b1", ["--backup b3"]],
  ["a partial backup if there is no other", [PARTIAL, PARTIAL], "b1", ["which is partial"]],
  ["the newest backup although its journal was hidden", [{}, UNKNOWN], "b1", ["may lack"]],
  ["such a backup before a partial one", [{}, UNKNOWN, PARTIAL], "b1", ["may lack", "--backup b2"]],
  ["a backup of a changing folder", [{}, { partial: "changed" }], "b1", ["a program renamed"]],
  ["the last backup that had its disk", [{}, {}, BARE], "b1", ["was mounted at /srv; --backup b2"]],
  ["that one even if it is partial", [PARTIAL, BARE], "b0", ["lacks its journal", "--backup b1"]],
  ["a repaired backup", [{}, { content: "rewritten" }], "b1", ["so it may lack files"]],
  ["nothing of a trial", [PARTIAL, { lineage: "trial" }], "b0", ["which is partial"]],
])("restores %s", ([, series, backup, warnings]) => {
  const item = { ...OWN, item: "volume:db", volume: "db" };
  const all = series.map((tags, time) => ({ ...item, time, backup: `b${time}`, ...tags }));
  const chosen = [...newestComplete(all, OWN).values()];
  expect(chosen).toMatchObject([{ backup }]);
  expect(partialWarnings(chosen)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});

it.for([
  ["one finished backup", ["db 1", "photos 1", "cluster 1"], undefined],
  [
    "a backup during which the server was lost",
    ["db 1", "photos 1", "cluster 1", "db 2"],
    "db from backup b2 of day 2, which was not finished; photos from backup b1 of day 1; --backup b1 restores the last finished one",
  ],
  [
    "one that lacks only the cluster's state",
    ["cluster 1", "db 2", "photos 2"],
    "db, photos from backup b2 of day 2, which was not finished; --backup b1 restores the last finished one",
  ],
  [
    "one during which a worker was lost",
    ["photos 1", "cluster 1", "db 2", "cluster 2"],
    "db from backup b2 of day 2; photos from backup b1 of day 1",
  ],
])("says which data is from when after %s", ([, saved, text]) => {
  const all = saved.map((entry) => {
    const [item, day] = entry.split(" ");
    return { ...OWN, item, time: Number(day), backup: `b${day}`, began: `day ${day}` };
  });
  const data = [...newestComplete(all, OWN).values()].filter(({ item }) => item !== "cluster");
  const expected = text ? [`the data is not from one finished backup: ${text}`] : [];
  expect(partialWarnings(data)).toEqual(expected);
});
