import { randomBytes } from "node:crypto";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { RESERVE_BYTES } from "../../volumes/index.js";
import { CheckpointDisk } from "./checkpoint-disk.js";

const DATA_BYTES = 4 << 20;
const ID = "0000000000aaaaaa";
const { signal } = new AbortController();

const space = vi.hoisted(() => ({ free: 0 }));
vi.mock("../../volumes/snapshots/pool-file.js", async (original) => ({
  ...(await original()),
  freeBytes: async () => space.free,
}));
vi.mock("../../volumes/run-program.js", async (original) => {
  const real = await original();
  const runProgram = async (argv, ...rest) => {
    if (argv.join().includes("--reflink=always")) throw new Error("no reflinks");
    return real.runProgram(argv, ...rest);
  };
  return { ...real, runProgram };
});

function leaveRoomFor(copies: number) {
  space.free = RESERVE_BYTES + (copies + 0.5) * DATA_BYTES;
}

/** Returns a disk, and the part for a host path with data. */
function open() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "checkpoint-disk-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const path = join(root, "notes");
  mkdirSync(path);
  writeFileSync(join(path, "file"), randomBytes(DATA_BYTES));
  const create = ({ name }, fill) => fill(mkdirSync(join(root, name), { recursive: true }));
  const local = { disk: { create, pool: { directory: join(root, "data/volumes/.pool") } } };
  const part = { name: path, path, machine: "m1", method: "copy", pause: "stop" };
  return { disk: new CheckpointDisk(local, join(root, "data"), () => []), part, root };
}

it("refuses a checkpoint whose rollback would not fit", async () => {
  const { disk, part } = open();
  leaveRoomFor(1);
  await expect(disk.space.measure({ parts: [part] }, signal)).rejects.toThrow(
    "for the checkpoint and its rollback",
  );
  leaveRoomFor(2);
  await disk.space.measure({ parts: [part] }, signal);
});

it("needs room for one more copy in a rollback, and does not measure the data that it replaces", async () => {
  const { disk, part } = open();
  await disk.space.check({ parts: [], staged: { from: ID, targets: [] } }, signal);
  await disk.parts.copy(ID, part, signal);
  const source = { ...part, sizeBytes: DATA_BYTES };
  const staged = { from: ID, targets: [{ source, name: part.name, inPlace: part }] };
  leaveRoomFor(0);
  await expect(disk.space.check({ parts: [part], staged }, signal)).rejects.toThrow("MiB are free");
  leaveRoomFor(1);
  expect(await disk.space.check({ parts: [part], staged }, signal)).toEqual({});
});

it("leaves a spared path as it is, and restores the rest", async () => {
  const { disk, part } = open();
  const media = join(part.path, "media");
  mkdirSync(media);
  await disk.parts.copy(ID, part, signal);
  for (const path of [part.path, media]) writeFileSync(join(path, "new"), "");
  const target = { source: part, name: part.name, inPlace: part, spared: [media] };
  await disk.targets.stage("next", ID, target, signal);
  await disk.targets.install("next", target, signal);
  expect(readdirSync(part.path, { recursive: true }).sort()).toEqual([
    "file",
    "media",
    "media/new",
  ]);
});

it("fills a volume from a path inside a part, but not through a link that leaves it", async () => {
  const { disk, part, root } = open();
  mkdirSync(join(part.path, "db"));
  writeFileSync(join(part.path, "db/table"), "");
  symlinkSync(root, join(part.path, "link"));
  await disk.parts.copy(ID, part, signal);
  const fill = (subpath) =>
    disk.targets.stage("next", ID, { source: part, name: subpath, subpath }, signal);
  await fill("db");
  expect(readdirSync(join(root, "db"))).toEqual(["table"]);
  await expect(fill("link")).rejects.toThrow("a link that leaves the checkpoint");
});

it("can undo the rollback of a single file", { timeout: 60_000 }, async () => {
  const { disk, part: directory } = open();
  const path = join(directory.path, "users.yml");
  const part = { ...directory, name: path, path };
  const target = { source: part, name: path, inPlace: part };
  const rollBack = async (id, from) => {
    await disk.parts.copy(id, part, signal, [target]);
    await disk.targets.stage(id, from, target, signal);
    await disk.targets.install(id, target, signal);
    return readFileSync(path, "utf8");
  };
  leaveRoomFor(1);
  writeFileSync(path, "before");
  await disk.parts.copy("first", part, signal);
  writeFileSync(path, "after");
  expect(await rollBack("second", "first")).toBe("before");
  expect(await rollBack("third", "second")).toBe("after");
});
