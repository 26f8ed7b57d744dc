import { mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { newCopyId } from "../../volumes/index.js";
import { pathsTag } from "../lost-mounts.js";
import { listMountPoints, mountsTag } from "../machine/host-paths.js";
import { stageHere } from "../machine/restore-data.js";
import { newestComplete } from "../partial.js";
import { disksOf } from "./restore-disks.js";

const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-disks-")));
afterAll(() => rmSync(root, { recursive: true }));
const [disk, pics] = [join(root, "disk"), join(root, "pics")];
symlinkSync("disk/photos", pics);

const SERIES = { cluster: "c", lineage: "own", item: "pics" };
const WHOLE = { ...SERIES, id: "s1", backup: "b1", time: 1, mounts: pathsTag([disk]) };
const BARE = { ...SERIES, id: "s2", backup: "b2", time: 2, mounts: pathsTag(["/"]) };
const MOVED = { ...SERIES, lineage: "own/confirmations", item: "draft", time: 3, moved: "pics" };
const ITEM = { key: "pics", type: "path", name: pics, machine: "m" };
const PART = {
  key: "pics",
  id: "0000000001abcdef",
  type: "volume",
  name: "app/pics",
  path: root,
  machine: "m",
};
const STEP = { name: pics, machine: "m", snapshot: WHOLE, layers: [{ id: "s1", to: "" }] };

/** Stages a restore up to the point at which it would fetch files. */
function stage({ step = {}, item = ITEM, all = [WHOLE], lineage = "own", path = join(root, "x") }) {
  const disks = disksOf({ ...STEP, ...step }, [item], all, lineage);
  const context = { data: { sessions: { stage() {} } }, volumes: {}, directory: { path: root } };
  return stageHere(context, undefined, { target: { inPlace: { path } }, layers: [], disks }, {});
}

it.for([
  ["before another backup has run", {}],
  ["after a backup without it", { all: [WHOLE, BARE] }],
  ["for a single file", { step: { only: ["a.jpg"] } }],
  ["for a part of a volume", { step: { name: "app" }, item: PART }],
])("refuses a restore without the disk %s", async ([, given]) => {
  const { name } = given.item ?? ITEM;
  await expect(stage({ ...given, path: join(pics, "a.jpg") })).rejects.toMatchObject({
    message: `${pics} lacks the disk that was mounted at ${disk}`,
    hint: `mount the disk and try again; if the disk has failed or the data has moved, run flotilla backup run --moved ${name}, and then repeat this command with --backup b1`,
  });
  expect(readdirSync(root)).toEqual(["pics"]);
});

it.for([
  ["on another machine", { step: { machine: "other" } }],
  ["into a new volume", { step: { name: "copy" } }],
  [
    "into a copy that has no backup yet",
    { step: { name: "app" }, item: { ...PART, id: newCopyId() } },
  ],
  ["in a restored cluster", { lineage: "new" }],
  ["beside the part that lacks its disk", { step: { name: "app", only: ["db"] }, item: PART }],
  ["after a move", { all: [WHOLE, BARE, MOVED] }],
])("accepts a restore %s", async ([, given]) => {
  await expect(stage(given)).resolves.toBeNull();
});

it("accepts a restore if the disk is mounted, although the folder is gone", async () => {
  const mounts = await mountsTag(join(disk, "photos"), await listMountPoints());
  await expect(stage({ all: [{ ...WHOLE, mounts }] })).resolves.toBeNull();
});

it("takes the last backup that had the disk after a move that found no files", () => {
  const all = [WHOLE, { ...BARE, lostMounts: [disk] }, MOVED];
  expect(newestComplete(all, SERIES).get("pics").backup).toBe("b1");
});
