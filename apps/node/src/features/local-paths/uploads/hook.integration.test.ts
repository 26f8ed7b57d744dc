import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { quoteArgument } from "@flotilla/units";
import { UPLOAD_SCRIPTS } from "@flotilla/units/internal";
import { expect, it, onTestFinished } from "vitest";
import { uploadsHook } from "./hook.js";
import { UploadCopy } from "./upload-copy.js";

const UNIT = "blog-web@1.service";
const { signal } = new AbortController();
const CONTENT = `[Service]
ExecStartPre=/bin/sh -c ${quoteArgument(UPLOAD_SCRIPTS.unpackWritable)} %C/flotilla-compose/%n.html-abcdef %d/upload-0-0
`;

function put(directory, files) {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(directory, name)), { recursive: true });
    fs.writeFileSync(join(directory, name), text);
  }
}

/** A container's upload, which the hook and the commands of its unit prepare. */
function site() {
  const root = fs.mkdtempSync(join(tmpdir(), "flotilla-upload-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const directory = join(root, `${UNIT}.html-abcdef`);
  const content = join(directory, "content");
  const hook = uploadsHook({ log: { warn() {} } }, root);
  const sh = (script, ...parts) =>
    execFileSync("/bin/sh", ["-c", script, directory, ...parts], {
      env: { PATH: process.env.PATH },
      stdio: "pipe",
    });
  const stop = async () => {
    sh(UPLOAD_SCRIPTS.release);
    await hook.release(UNIT);
  };
  const filesIn = (top) =>
    Object.fromEntries(
      fs
        .readdirSync(top, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => join(entry.parentPath, entry.name))
        .map((path) => [path.slice(top.length + 1), fs.readFileSync(path, "utf8")]),
    );
  return {
    root,
    directory,
    content,
    stop,
    filesIn,
    async start(files, { hasHook = true, adjust = (_local) => {} } = {}) {
      await stop();
      const local = fs.mkdtempSync(join(root, "local-"));
      put(join(local, "content"), files);
      adjust(join(local, "content"));
      execFileSync("tar", ["-czf", "upload.tgz", "content"], { cwd: local });
      const credentials = { "upload-0-0": fs.readFileSync(join(local, "upload.tgz")) };
      const request = { name: UNIT, content: CONTENT, model: {}, files: { credentials }, signal };
      if (hasHook) await hook.prepare(request);
      sh(UPLOAD_SCRIPTS.unpackWritable, join(local, "upload.tgz"));

      // File times advance in clock ticks, and a write within the tick of the unpacking is not seen.
      const tick = () => {
        fs.writeFileSync(join(local, "tick"), "");
        return fs.statSync(join(local, "tick")).ctimeMs;
      };
      await expect.poll(tick).toBeGreaterThan(fs.statSync(join(directory, "version")).mtimeMs);
      return filesIn(content);
    },
  };
}

it("applies edits, deletions and rollbacks, and keeps what the container has written", async () => {
  const { start, content } = site();
  const first = { "index.html": "1", "old/a": "a", "cache/b": "b", setup: "s", "zü.ini": "z" };
  await start(first);
  put(content, { "old/photo": "p", "zü.ini": "changed" });
  fs.rmSync(join(content, "setup"));
  fs.rmSync(join(content, "cache"), { recursive: true });

  const written = { "old/photo": "p", "zü.ini": "changed" };
  const second = { "index.html": "2", "cache/b": "b2", setup: "s", "zü.ini": "z", "new/c": "c" };
  expect(await start(second)).toEqual({
    "index.html": "2",
    "cache/b": "b2",
    "new/c": "c",
    ...written,
  });
  expect(await start(first)).toEqual({
    "index.html": "1",
    "old/a": "a",
    "cache/b": "b",
    ...written,
  });
  expect(fs.existsSync(join(content, "new"))).toBe(false);
});

it("sets aside a file that both sides have changed, and brings it back in a rollback", async () => {
  const { start, content } = site();
  await start({ "app.ini": "good" });
  put(content, { "app.ini": "good, changed" });
  expect(await start({ "app.ini": "bad" })).toEqual({ "app.ini": "bad" });
  put(content, { "app.ini": "bad, changed", photo: "p" });
  expect(await start({ "app.ini": "good" })).toEqual({ "app.ini": "good, changed", photo: "p" });
  expect(await start({ "app.ini": "bad" })).toEqual({ "app.ini": "bad, changed", photo: "p" });
});

it("changes only the mode of a written file whose upload has a new mode", async () => {
  const { start, content } = site();
  await start({ run: "1" });
  put(content, { run: "changed" });
  const adjust = (local) => fs.chmodSync(join(local, "run"), 0o751);
  expect(await start({ run: "1" }, { adjust })).toEqual({ run: "changed" });
  expect(fs.statSync(join(content, "run")).mode & 0o777).toBe(0o751);
});

it("does not follow a link that has replaced a directory", async () => {
  const { start, content, root, filesIn } = site();
  await start({ "conf/a": "1", "conf/b": "1" });
  put(root, { "outside/a": "1", "outside/b": "1" });
  fs.rmSync(join(content, "conf"), { recursive: true });
  fs.symlinkSync(join(root, "outside"), join(content, "conf"));
  expect(await start({ "conf/a": "2" })).toEqual({ "conf/a": "2" });
  expect(filesIn(join(root, "outside"))).toEqual({ a: "1", b: "1" });
});

it("merges into a copy that an earlier release has unpacked", async () => {
  const { start, content } = site();
  await start({ "index.html": "1", old: "o" }, { hasHook: false });
  put(content, { photo: "p" });
  expect(await start({ "index.html": "2" })).toEqual({ "index.html": "2", photo: "p" });
});

it("lists only the container's writes, also after a merge", async () => {
  const { start, content, directory } = site();
  await start({ a: "1", b: "1" });
  put(content, { b: "changed", photo: "p", "mount-point": "" });
  await start({ a: "2", b: "1" });
  expect(await new UploadCopy(directory).writes(signal)).toEqual([
    { path: "b", sha256: expect.any(String), uploaded: expect.stringMatching(/^6b86b273/) },
    { path: "photo", sha256: expect.any(String) },
  ]);
});

it.each([
  ["nothing", () => {}, false],
  ["a new mode", (content) => fs.chmodSync(join(content, "a"), 0o600), false],
  ["a mount point", (content) => put(content, { "data/mounted": "" }), false],
  ["a new file", (content) => put(content, { "uploads/photo": "p" }), true],
  ["an edit", (content) => put(content, { a: "2" }), true],
  ["a deletion", (content) => fs.rmSync(join(content, "a")), true],
])("tells whether a move would lose %s, also after a merge", async (_, change, hasWrites) => {
  const { start, content, directory } = site();
  const look = () => new UploadCopy(directory).look(0, signal);
  await start({ a: "1", b: "1" });
  change(content);
  expect(await look()).toMatchObject({ hasWrites });
  await start({ a: "1", b: "2" });
  expect(await look()).toMatchObject({ hasWrites });
});

it("leaves nothing behind of a copy without writes", async () => {
  const { start, stop, directory } = site();
  await start({ a: "1" });
  await stop();
  expect(fs.existsSync(directory)).toBe(false);
});
