import { expect, it } from "vitest";
import { markLostMounts } from "./lost-mounts.js";
import { newestByItem } from "./restic/snapshots.js";
import { DEFAULT_KEEP, expired } from "./retention.js";
import { dueAt, isOverdue } from "./schedule.js";

const DAY = 86_400_000;
/** A Monday. */
const START = Date.UTC(2030, 0, 7);

const snapshot = (item, day, more = {}) => ({
  id: `${item}@${day}`,
  item,
  time: START + day * DAY,
  cluster: "c",
  lineage: "own",
  backup: `b${day}`,
  fingerprint: more.id ?? `${item}@${day}`,
  verdict: "good",
  content: "intact",
  ...more,
});
const days = (count, from = 0) => Array.from({ length: count }, (_, i) => from + i);

function kept(all, facts = {}) {
  const sorted = markLostMounts(all.toSorted((a, b) => a.time - b.time));
  const defaults = {
    lineage: "own",
    keep: DEFAULT_KEEP,
    isDeleted: () => false,
  };
  const gone = expired(sorted, { ...defaults, ...facts });
  return sorted.filter((one) => !gone.includes(one));
}
const ids = (snapshots) => snapshots.map(({ id }) => id);

it("keeps the newest backup of 7 days, 4 weeks and 6 months", () => {
  const dates = kept(days(365).map((day) => snapshot("cluster", day))).map(({ time }) =>
    new Date(time).toISOString().slice(5, 10),
  );
  expect(dates).toEqual([
    ...["08-31", "09-30", "10-31", "11-30", "12-22", "12-29", "12-31"],
    ...["01-01", "01-02", "01-03", "01-04", "01-05", "01-06"],
  ]);
});

it.for(["yes", "unknown", "changed"])("keeps the last backup without partial=%s", (partial) => {
  const all = days(5).map((day) => snapshot("volume:db", day, day > 1 && { partial }));
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual(["volume:db@1", "volume:db@4"]);
});

it("keeps a backup that may be complete if the later ones certainly are not", () => {
  const tags = [undefined, "changed", "yes", "yes"];
  const all = tags.map((partial, day) => snapshot("volume:db", day, { partial }));
  const expected = [0, 1, 3].map((day) => `volume:db@${day}`);
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual(expected);
});

it("gives partial backups none of the places of complete ones", () => {
  const all = days(9).map((day) => snapshot("volume:db", day, day > 2 && { partial: "yes" }));
  const expected = [1, 2, 7, 8].map((day) => `volume:db@${day}`);
  expect(ids(kept(all, { keep: { daily: 2 } }))).toEqual(expected);
});

it("keeps a confirmation for as long as one of its snapshots", () => {
  const all = days(2).flatMap((day) => [
    snapshot("volume:db", day, { provisional: "yes" }),
    snapshot("draft", day, { lineage: "own/confirmations", confirms: `gone volume:db@${day}` }),
  ]);
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual(["volume:db@1", "draft@1"]);
});

it("keeps the earlier backups of the same day by default", () => {
  const all = [0.1, 0.2, 0.3].flatMap((day) => [
    snapshot("cluster", day),
    snapshot("volume:db", day),
  ]);
  expect(kept(all)).toEqual(all);
});

it("keeps a volume's last good copy through a year of partial backups", () => {
  const broken = { verdict: "rejected" };
  let all = [snapshot("cluster", 0), snapshot("volume:db", 0)];
  for (const day of days(365, 1)) {
    const added = [snapshot("cluster", day), snapshot("draft", day)];
    if (day % 2 === 0) added.push(snapshot("volume:db", day, broken));
    all = kept([...all, ...added]);
  }
  expect(ids(all.filter(({ item }) => item !== "cluster"))).toEqual(["volume:db@0"]);
});

it.for([
  ["of unknown state", { verdict: "unknown" }, [0, 1, 2, 3, 4]],
  ["that the user has pinned", { isPinned: true }, [0, 1, 2, 3, 4]],
  ["that restic has rewritten", { content: "rewritten" }, [0, 1, 3, 4]],
  ["that restic may have rewritten", { content: "unproved" }, [0, 1, 3, 4]],
])("gives snapshots %s none of the places of good ones", ([, tags, expected]) => {
  const all = days(5).map((day) => snapshot("volume:db", day, day > 1 && tags));
  expect(ids(kept(all, { keep: { last: 2 } }))).toEqual(expected.map((day) => `volume:db@${day}`));
});

it("expires the versions of a rewritten snapshot together", () => {
  const rewritten = (day) => ({
    ...snapshot("volume:db", day),
    id: `r${day}`,
    content: "rewritten",
  });
  const all = days(2).flatMap((day) => [rewritten(day), snapshot("volume:db", day)]);
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual(["r1", "volume:db@1"]);
});

it("keeps the rejection of a snapshot that stays", () => {
  const all = days(2).flatMap((day) => [
    snapshot("volume:db", day, { verdict: "rejected", isPinned: day === 0 }),
    snapshot("draft", day, { rejects: `volume:db@${day}` }),
  ]);
  expect(ids(kept(all))).toEqual(["volume:db@0", "draft@0"]);
});

it("deletes nothing of another lineage", () => {
  const theirs = days(30).map((day) => snapshot("cluster", day, { lineage: "original" }));
  const all = [...theirs, snapshot("cluster", 40), snapshot("cluster", 41)];
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual([...ids(theirs), "cluster@41"]);
});

it("keeps the images and the data of each kept state", () => {
  const all = [
    ...["a", "b", "c"].map((images) => snapshot("image", 0, { id: images, images })),
    snapshot("cluster", 0, { images: "a" }),
    snapshot("volume:db", 0),
    snapshot("cluster", 1, { images: "b c" }),
    snapshot("volume:db", 2),
  ];
  const expected = ["b", "c", "volume:db@0", "cluster@1", "volume:db@2"];
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual(expected);
});

it("keeps a deleted volume for as long as a state from its time", () => {
  const all = [snapshot("volume:old", 1), ...days(4).map((day) => snapshot("cluster", day))];
  const isDeleted = () => true;
  expect(ids(kept(all, { isDeleted, keep: { daily: 3 } }))).toContain("volume:old@1");
  expect(ids(kept(all, { isDeleted, keep: { daily: 2 } }))).not.toContain("volume:old@1");
});

it("expires nothing of a path while its disk is missing", () => {
  const mounts = ["%2Fsrv", "%2Fsrv", "%2F", "%2F", "%2Fsrv"];
  const all = mounts.map((mounts, day) => snapshot("path:m:media", day, { mounts }));
  const keptDays = (count, facts) => kept(all.slice(0, count), facts).map(({ backup }) => backup);
  const keep = { last: 1 };
  expect(keptDays(4, { keep })).toEqual(["b0", "b1", "b2", "b3"]);
  expect(keptDays(5, { keep: { last: 2 } })).toEqual(["b1", "b3", "b4"]);
});

it("keeps the note of a move for as long as a snapshot from before it", () => {
  const all = [
    snapshot("path:m:media", 0, { mounts: "%2Fsrv" }),
    snapshot("draft", 1, { lineage: "own/confirmations", moved: "path:m:media" }),
    snapshot("path:m:media", 1, { mounts: "%2F" }),
  ];
  expect(kept(all, { keep: { last: 2 } })).toEqual(all);
  expect(ids(kept(all, { keep: { last: 1 } }))).toEqual(["path:m:media@1"]);
});

it("restores the original's data, and not that of a trial that was restored from it", () => {
  const trial = { lineage: "trial" };
  const all = [snapshot("volume:a", 0), snapshot("volume:a", 1, trial), snapshot("volume:b", 1)];
  const newest = (lineage, day) =>
    ids([...newestByItem(all, { cluster: "c", lineage, time: START + day * DAY }).values()]);
  expect(newest("own", 9)).toEqual(["volume:a@0", "volume:b@1"]);
  expect(newest("trial", 9)).toEqual(["volume:a@1", "volume:b@1"]);
  expect(newest("trial", 0)).toEqual(["volume:a@0"]);
});

it("makes up for a missed time once, and retries a failure five times", () => {
  const schedule = "03:00 UTC";
  const first = START + 3 * 3_600_000;
  expect(dueAt(schedule, START, undefined)).toBe(first);
  const attemptedAt = first + 10 * DAY + 1;
  const pauses = days(7).map(
    (failures) => dueAt(schedule, START, { attemptedAt, failures }) - attemptedAt,
  );
  expect(pauses).toEqual([DAY - 1, ...[1, 4, 16, 64, 256].map((n) => n * 60_000), DAY - 1]);
  expect(dueAt("never", START, undefined)).toBeUndefined();
});

it("counts a backup as overdue six hours after its time", () => {
  const result = { attemptedAt: START + DAY, failures: 0, last: { at: START + 1 } };
  const at = (hours) => isOverdue("00:00 UTC", START, result, START + DAY + hours * 3_600_000);
  expect([at(5), at(7)]).toEqual([false, true]);
});
