import fs from "node:fs";
import { open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { replaceFile, replaceFileSync } from "./replace-file.js";

let root: string;
let path: string;
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "flotilla-replace-"));
  path = join(root, "file");
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  fs.rmSync(root, { recursive: true });
});

const read = (file: string) => (fs.existsSync(file) ? fs.readFileSync(file, "utf8") : undefined);
const modeOf = (file: string) => fs.lstatSync(file).mode & 0o7777;
const inodeOf = (file: string) => fs.statSync(file).ino;

/** Calls `listener` with the descriptor in place of each fsync. */
async function onSync(listener: (fd: number) => void): Promise<void> {
  const handle = await open(import.meta.filename);
  await handle.close();
  vi.spyOn(Object.getPrototypeOf(handle), "sync").mockImplementation(async function () {
    listener(this.fd);
  });
  vi.spyOn(fs, "fsyncSync").mockImplementation(listener);
  syncBuiltinESMExports();
}

/** Records the inode of each sync, and the content that `file` has at that moment. */
async function recordSyncs(file: string) {
  const syncs = [];
  await onSync((fd) => syncs.push({ inode: fs.fstatSync(fd).ino, visible: read(file) }));
  return syncs;
}

describe.each([
  ["replaceFile", replaceFile],
  ["replaceFileSync", async (...args) => replaceFileSync(...args)],
])("%s", (_, replace) => {
  it("syncs the new content before it is visible, and the directory afterwards", async () => {
    fs.writeFileSync(path, "old");
    const syncs = await recordSyncs(path);
    await replace(path, "new");
    expect(syncs).toEqual([
      { inode: inodeOf(path), visible: "old" },
      { inode: inodeOf(root), visible: "new" },
    ]);
  });

  it("syncs the parent of each directory that it creates", async () => {
    const nested = join(root, "a/b/file");
    const syncs = await recordSyncs(nested);
    await replace(nested, "new", { directoryMode: 0o700 });
    const expected = ["a/b/file", "a/b", "a", "."].map((name) => inodeOf(join(root, name)));
    expect(syncs.map(({ inode }) => inode)).toEqual(expected);
    expect(modeOf(join(root, "a"))).toBe(0o700);
  });

  it("syncs nothing if the file need not be durable", async () => {
    const syncs = await recordSyncs(path);
    await replace(path, "new", { isDurable: false });
    expect([syncs, read(path)]).toEqual([[], "new"]);
  });

  it("keeps the old content, and no temporary file, if the sync fails", async () => {
    fs.writeFileSync(path, "old");
    await onSync(() => {
      throw Object.assign(new Error("i/o error"), { code: "EIO" });
    });
    await expect(replace(path, "new")).rejects.toMatchObject({ code: "EIO" });
    expect([fs.readdirSync(root), read(path)]).toEqual([["file"], "old"]);
  });

  it("fails if the directory's sync fails, unless the file system has none", async () => {
    let code = "EIO";
    await onSync((fd) => {
      if (fs.fstatSync(fd).isDirectory()) throw Object.assign(new Error(code), { code });
    });
    await expect(replace(path, "first")).rejects.toMatchObject({ code: "EIO" });
    code = "EINVAL";
    await replace(path, "second");
    expect(read(path)).toBe("second");
  });

  it("writes through no link, and takes no mode from a leftover", async () => {
    const other = join(root, "other");
    fs.writeFileSync(other, "other", { mode: 0o644 });
    fs.symlinkSync(other, path);
    fs.symlinkSync(other, `${path}.new`);
    await replace(path, "new");
    expect([read(path), modeOf(path), read(other)]).toEqual(["new", 0o600, "other"]);
  });

  it("sets an exact mode after the owner, whatever the umask", async () => {
    const { uid, gid } = fs.statSync(root);
    await replace(path, "new", { exactMode: 0o4777, owner: { uid, gid } });
    expect(modeOf(path)).toBe(0o4777);
  });
});

it("keeps the old content if a stream fails halfway", async () => {
  fs.writeFileSync(path, "old");
  async function* broken() {
    yield Buffer.from("half");
    throw new Error("connection lost");
  }
  await expect(replaceFile(path, broken())).rejects.toThrow("connection lost");
  expect([fs.readdirSync(root), read(path)]).toEqual([["file"], "old"]);
});
