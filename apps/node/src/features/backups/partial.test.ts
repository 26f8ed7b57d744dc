import { expect, it } from "vitest";
import { newestComplete, partialWarnings } from "./partial.js";

const OWN = { cluster: "c", lineage: "own" };
const PARTIAL = { partial: "yes" };
const UNKNOWN = { partial: "unknown" };

it.for([
  ["the newest backup if it is complete", [PARTIAL, {}], "b1", []],
  ["the newest complete backup", [{}, {}, PARTIAL, PARTIAL], "b1", ["--backup b3"]],
  ["a partial backup if there is no other", [PARTIAL, PARTIAL], "b1", ["which is partial"]],
  ["the newest backup although its journal was hidden", [{}, UNKNOWN], "b1", ["may lack"]],
  ["such a backup before a partial one", [{}, UNKNOWN, PARTIAL], "b1", ["may lack", "--backup b2"]],
  ["a backup of a changing folder", [{}, { partial: "changed" }], "b1", ["a program renamed"]],
  ["nothing of a trial", [PARTIAL, { lineage: "trial" }], "b0", ["which is partial"]],
])("restores %s", ([, series, backup, warnings]) => {
  const item = { ...OWN, item: "volume:db", volume: "db" };
  const all = series.map((tags, time) => ({ ...item, time, backup: `b${time}`, ...tags }));
  const chosen = [...newestComplete(all, OWN).values()];
  expect(chosen).toMatchObject([{ backup }]);
  expect(partialWarnings(chosen)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
