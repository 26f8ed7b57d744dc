import { expect, it } from "vitest";
import { lastStates } from "./history.js";
import { newestComplete } from "./partial.js";
import { backupsOf } from "./restic/snapshots.js";

const MAKERS = {
  original: { cluster: "c", lineage: "original" },
  copy: { cluster: "c", lineage: "copy", restores: "10" },
  sibling: { cluster: "c", lineage: "sibling", restores: "20" },
  grandchild: { cluster: "c", lineage: "grandchild", restores: "10 20" },
  other: { cluster: "d", lineage: "other" },
};

/** Each entry is `MAKER TIME DATA`. Every maker has its paths on a machine of its own. */
const repository = (...entries: string[]) =>
  entries.map((backup) => {
    const [maker, time, name = "cluster"] = backup.split(" ");
    const data = name.startsWith("/")
      ? { item: `path:${maker}:${name}`, path: name }
      : { item: name };
    return { ...MAKERS[maker], ...data, backup, time: Number(time) };
  });

it.for([
  ["original", ["original 13 db", "original 1 /srv", "original 13 photos", "original 13 /www"]],
  ["sibling", ["original 13 db", "original 1 /srv", "original 13 photos", "original 13 /www"]],
  [
    "copy",
    [
      "copy 11 db",
      "original 1 /srv",
      "copy 11 /srv",
      "copy 11 new",
      "copy 11 /www",
      "original 13 photos",
    ],
  ],
  [
    "grandchild",
    [
      "copy 11 db",
      "original 1 /srv",
      "copy 11 /srv",
      "copy 11 new",
      "copy 11 /www",
      "original 13 photos",
    ],
  ],
])("restores only from the history of the %s", ([maker, expected]) => {
  const all = repository(
    ...["db", "/srv"].map((name) => `original 1 ${name}`),
    ...["db", "/srv", "new", "/www"].map((name) => `copy 11 ${name}`),
    ...["db", "photos", "/www"].map((name) => `original 13 ${name}`),
  );
  const chosen = [...newestComplete(all, MAKERS[maker]).values()];
  expect(chosen.map(({ backup }) => backup)).toEqual(expected);
});

it.for([
  ["a second disaster", ["original 1", "copy 11", "copy 12"], ["copy 12"]],
  ["a third one", ["original 1", "copy 11", "grandchild 21"], ["grandchild 21"]],
  ["a copy beside its original", ["original 11", "copy 12"], ["copy 12", "original 11"]],
  ["an original beside its copy", ["copy 11", "original 12"], ["original 12", "copy 11"]],
  ["a choice between those", ["copy 11", "original 12", "sibling 21"], ["sibling 21"]],
  ["another cluster", ["other 1", "copy 11"], ["copy 11", "other 1"]],
])("finds the cluster to restore after %s", ([, saved, expected]) => {
  expect(lastStates(repository(...saved)).map(({ backup }) => backup)).toEqual(expected);
});

it("marks the backups of a copy in the original's list", () => {
  const all = repository("original 1", "other 2", "copy 11");
  const marked = (viewer) => backupsOf(all, viewer).flatMap(({ id, ofCopy }) => (ofCopy ? id : []));
  expect([marked(MAKERS.original), marked(MAKERS.copy)]).toEqual([["copy 11"], []]);
});
