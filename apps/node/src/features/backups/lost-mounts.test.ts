import { expect, it } from "vitest";
import { expectedMounts, markLostMounts, pathsTag } from "./lost-mounts.js";

const SERIES = { lineage: "own", item: "path:m:photos" };
const MOVED = { lineage: "own/confirmations", item: "draft", moved: "other path:m:photos" };
const on = (...mounts) => ({ mounts: pathsTag(mounts) });
const history = (series) => series.map((tags, time) => ({ ...SERIES, time, ...tags }));

it.for([
  ["its own disk", [on("/my disk"), on("/"), on("/")], ["/my disk"]],
  ["a disk inside it", [on("/", "/srv/a", "/srv/b"), on("/", "/srv/b")], ["/srv/a"]],
  ["a disk on another disk", [on("/mnt/a"), on("/mnt")], ["/mnt/a"]],
  [
    "a disk that came while another was missing",
    [on("/", "/a"), on("/", "/b"), on("/", "/a")],
    ["/b"],
  ],
  ["its disk, although a dump lies between", [on("/mnt"), {}, on("/")], ["/mnt"]],
  ["the disk that it has moved to", [on("/a"), MOVED, on("/b"), on("/")], ["/b"]],
  [
    "its disk after another path has moved",
    [on("/a"), { ...MOVED, moved: "other" }, on("/")],
    ["/a"],
  ],
  ["nothing once its disk is back", [on("/mnt/a"), on("/mnt"), on("/mnt/a")], undefined],
  ["nothing on a new disk", [on("/"), on("/srv", "/srv/a")], undefined],
  ["nothing after a move", [on("/a"), on("/"), MOVED, on("/")], undefined],
  ["nothing that it leaves out", [on("/", "/s/a/b"), { ...on("/"), skips: "%2Fs%2Fa" }], undefined],
  ["nothing in a restored cluster", [on("/a"), { ...on("/"), lineage: "new" }], undefined],
])("finds that a path lacks %s", ([, series, lostMounts]) => {
  const newest = markLostMounts(history(series)).at(-1);
  expect([newest.lostMounts, newest.partial]).toEqual([lostMounts, lostMounts && "unmounted"]);
});

it("expects a path without new snapshots on its disks until it has moved", () => {
  expect(expectedMounts(history([on("/a", "/a/b")]), SERIES)).toEqual(["/a", "/a/b"]);
  expect(expectedMounts(history([on("/a", "/a/b"), MOVED]), SERIES)).toEqual([]);
});
