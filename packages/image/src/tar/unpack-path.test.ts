import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { unpackPath } from "./unpack-path.js";
import { encodeEnd, encodeHeader, encodePadding } from "./writer.js";

let root: string;
const at = (path: string) => join(root, path);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "flotilla-unpack-"));
  for (const name of ["out", "outside"]) mkdirSync(at(name));
  writeFileSync(at("outside/file"), "host");
});
afterEach(() => rmSync(root, { recursive: true }));

/** Entries are `dir/`, `file`, `symlink -> target` and `hardlink => target`. */
async function* archive(...entries) {
  for (const entry of entries) {
    const [path, arrow, linkTarget] = entry.split(" ");
    const plain = path.endsWith("/") ? "directory" : "file";
    const type = { "->": "symlink", "=>": "hardlink" }[arrow] ?? plain;
    const size = type === "file" ? 3 : 0;
    const header = encodeHeader({
      type,
      path,
      linkTarget,
      size,
      mode: 0o4755,
      uid: 0,
      gid: 0,
      mtime: 1,
    });
    yield Buffer.concat([header, Buffer.from("new").subarray(0, size), encodePadding(size)]);
  }
  yield Buffer.from(encodeEnd());
}

it.each([
  ["into a directory", ["d/", "d/f"], "out", "out/d/f"],
  ["under a new name", ["d/", "d/f"], "out/new", "out/new/f"],
  ["the content of a directory", ["./", "./f"], "out", "out/f"],
  ["a file under a new name", ["f"], "out/g", "out/g"],
  ["a hard link", ["d/", "d/f", "d/g => d/f"], "out/new", "out/new/g"],
])("copies %s, without the setuid bit", async (_, entries, destination, file) => {
  await unpackPath(archive(...entries), at(destination));
  expect(readFileSync(at(file), "utf8")).toBe("new");
  expect(statSync(at(file)).mode & 0o7777).toBe(0o755);
});

it.each([
  ["a link in the archive", [], ["l -> ../outside", "l/file"], "out"],
  ["a link that turns into a directory", [], ["l -> ../outside", "l/", "l/file"], "out"],
  ["a directory that turns into a link", [], ["l/", "l -> ../outside", "l/file"], "out"],
  ["a link as the top entry", [], ["l -> ../outside", "l/file"], "out/new"],
  ["a parent's name", [], ["../outside/file"], "out"],
  ["a hard link through a link", [], ["l -> ../outside", "h => l/file"], "out"],
  ["an earlier copy's link to a directory", ["l -> ../outside"], ["l/", "l/file"], "out"],
  ["an earlier copy's link as the destination", ["l -> ../outside"], ["file"], "out/l"],
  ["an earlier copy's link to a file", ["l -> ../outside/file"], ["file"], "out/l"],
])("refuses to write through %s", async (_, earlier, entries, destination) => {
  await unpackPath(archive(...earlier), at("out"));
  await expect(unpackPath(archive(...entries), at(destination))).rejects.toThrow("cannot write");
  expect(readdirSync(at("outside"))).toEqual(["file"]);
  expect(readFileSync(at("outside/file"), "utf8")).toBe("host");
});

it("replaces a link with a file, and leaves its target alone", async () => {
  await unpackPath(archive("l -> ../outside/file", "l"), at("out"));
  expect(readFileSync(at("out/l"), "utf8")).toBe("new");
  expect(readFileSync(at("outside/file"), "utf8")).toBe("host");
});
