import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { packPath } from "@flotilla/image/build/context";
import { unpackPath } from "@flotilla/image/internal/build-context";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { afterEach, beforeEach, expect, it } from "vitest";
import { copyPathsIn } from "./copied-paths.js";

const TIME = new Date("2020-01-01");
/** It takes several reads, so a difference can come after bytes that are the same. */
const LARGE = "a".repeat(300_000);

let root: string;
const local = (name = "") => join(root, "local", name);
const remote = (name = "") => join(root, "container/data", name);
const read = (name: string) => fs.readFileSync(local(name), "utf8");
const modeOf = (name: string) => fs.statSync(local(name)).mode & 0o7777;

function write(path: string, text: string) {
  fs.writeFileSync(path, text);
  fs.utimesSync(path, TIME, TIME);
}

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "flotilla-copied-"));
  for (const path of [local("sub"), join(root, "container")])
    fs.mkdirSync(path, { recursive: true });
  for (const name of ["a", "b"]) write(local(name), `${LARGE}old${LARGE}`);
});
afterEach(() => fs.rmSync(root, { recursive: true }));

/** Copies the local directory to one that stands for a container, and back after `action`. */
async function run(action: () => void, hidden: string[] = []) {
  const containers = {
    copyTo: (_, archive) => unpackPath(archive, join(root, "container")),
    copyFrom: async () => packPath(remote()),
  };
  const copy = { source: join(root, "local"), target: "/data", isDirectory: true, hidden };
  const copyBack = await copyPathsIn({ containers }, "run-1.service", [copy]);
  action();
  await copyBack();
}

it("copies back a file that was restored with the same size and time", async () => {
  await run(() => write(remote("a"), `${LARGE}new${LARGE}`));
  expect(read("a") === `${LARGE}new${LARGE}`).toBe(true);
});

it("copies back modes, and replaces no file whose content is the same", async () => {
  const inodes = () => ["a", "b"].map((name) => fs.statSync(local(name)).ino);
  const before = inodes();
  await run(() => {
    for (const name of ["", "sub", "a"]) fs.chmodSync(remote(name), 0o710);
  });
  expect(["", "sub", "a"].map(modeOf)).toEqual([0o710, 0o710, 0o710]);
  expect(inodes()).toEqual(before);
});

it.runIf(canChangeUser)("copies back owners for root", async () => {
  await run(() => {
    for (const name of ["", "sub", "a"]) fs.chownSync(remote(name), 1000, 1001);
  });
  for (const name of ["", "sub", "a"]) {
    expect(fs.statSync(local(name))).toMatchObject({ uid: 1000, gid: 1001 });
  }
});

it("keeps the local changes that were made during the run", async () => {
  await run(() => {
    fs.writeFileSync(remote("result"), "new");
    fs.writeFileSync(local("a"), "edited");
    fs.rmSync(local("b"));
    fs.chmodSync(local(), 0o700);
  });
  expect(fs.readdirSync(local()).sort()).toEqual(["a", "result", "sub"]);
  expect([read("a"), modeOf("")]).toEqual(["edited", 0o700]);
});

it("deletes the files, links and directories that the container has deleted", async () => {
  fs.mkdirSync(local("sub/deep"));
  fs.writeFileSync(local("sub/deep/file"), "");
  fs.linkSync(local("a"), local("sub/same"));
  fs.symlinkSync(root, local("link"));
  await run(() => {
    for (const name of ["a", "sub", "link"]) fs.rmSync(remote(name), { recursive: true });
    fs.renameSync(remote("b"), remote("B"));
  });
  expect(fs.readdirSync(local())).toEqual(["B"]);
  expect(fs.readdirSync(root).sort()).toEqual(["container", "local"]);
});

it("deletes nothing that was edited or added locally, or never sent", async () => {
  fs.mkdirSync(local("sub/hidden"));
  fs.writeFileSync(local("sub/hidden/file"), "");
  fs.mkdirSync(local("empty"));
  execFileSync("mkfifo", [local("pipe")]);
  const deleteAll = () => {
    for (const name of fs.readdirSync(remote())) fs.rmSync(remote(name), { recursive: true });
    fs.writeFileSync(local("a"), "edited");
    fs.writeFileSync(local("empty/new"), "");
  };
  await run(deleteAll, ["sub/hidden"]);
  const left = ["a", "empty", "empty/new", "pipe", "sub", "sub/hidden", "sub/hidden/file"];
  expect(fs.readdirSync(local(), { recursive: true }).sort()).toEqual(left);
});
