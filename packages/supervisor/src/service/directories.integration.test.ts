import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  renameSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { parseUnitFile, parseUnitName } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { UnitSettings } from "../settings/unit-settings.js";
import { CleanupPaths } from "./cleanup-paths.js";
import { directoryPaths, makeUnitDirectories, runtimeCleanupPaths } from "./directories.js";
import { removeBelow } from "./folders.js";

function settings(...lines: readonly string[]): UnitSettings {
  const file = parseUnitFile(`[Service]\n${lines.join("\n")}\n`);
  return new UnitSettings(parseUnitName("a.service"), file, {});
}

it("has no directories but those that their key's type takes", () => {
  const given = settings("RuntimeDirectory=. ./ private private/x ../x /x a/. b:c");
  expect(directoryPaths(given)).toEqual(["/run/a", "/run/b"]);
});

it("removes only paths below the root", async () => {
  const root = await mkdtemp(join(tmpdir(), "flotilla-below-"));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  for (const name of ["private", "own"]) mkdirSync(join(root, name));
  for (const path of [root, `${root}/own/..`, join(root, "private"), tmpdir()]) {
    await expect(removeBelow(root, path)).rejects.toThrow("is not a directory below");
  }
  await removeBelow(root, join(root, "own"));
  expect([existsSync(join(root, "private")), existsSync(join(root, "own"))]).toEqual([true, false]);
});

it("removes only the given directory, even if its owner changes it concurrently", async () => {
  const root = await mkdtemp(join(tmpdir(), "flotilla-below-"));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const names = Array.from({ length: 500 }, (_, index) => `${index}`);
  for (const folder of ["own/inner", "other"]) {
    mkdirSync(join(root, folder), { recursive: true });
    for (const name of names) writeFileSync(join(root, folder, name), "");
  }
  symlinkSync("../other", join(root, "own/link"));
  await removeBelow(root, join(root, "own/link/0"));
  const removed = removeBelow(root, join(root, "own"));
  while (readdirSync(join(root, "own/inner")).length === 500) await setImmediate();
  renameSync(join(root, "own/inner"), join(root, "moved"));
  symlinkSync("../other", join(root, "own/inner"));
  await removed.catch(() => {});
  expect(readdirSync(join(root, "other"))).toHaveLength(500);
  expect(readdirSync(join(root, "moved"))).toEqual([]);
});

it("completes if another process removes an entry concurrently", async () => {
  const root = await mkdtemp(join(tmpdir(), "flotilla-below-"));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const own = join(root, "own");
  mkdirSync(own);
  for (let index = 0; index < 200; index++) writeFileSync(join(own, `${index}`), "");
  const names = readdirSync(own);
  const removed = removeBelow(root, own);
  while (readdirSync(own).length === names.length) await setImmediate();
  unlinkSync(join(own, names.at(-10) ?? ""));
  await removed;
  expect(existsSync(own)).toBe(false);
});

describe.skipIf(!canChangeUser)("directories that are made", () => {
  const name = `flotilla-directories-${process.pid}`;
  const top = `/run/${name}`;
  const modeOf = (path: string): number => statSync(path).mode & 0o7777;

  it("the last one has the mode, new or not and whatever the umask; those above let through", async () => {
    onTestFinished(() => rm(top, { recursive: true, force: true }));
    const before = process.umask(0o077);
    onTestFinished(() => void process.umask(before));
    const make = (mode: string): Promise<void> =>
      makeUnitDirectories(
        settings(`RuntimeDirectory=${name}/b`, `RuntimeDirectoryMode=${mode}`),
        undefined,
      );
    await make("0770");
    expect([modeOf(top), modeOf(`${top}/b`)]).toEqual([0o755, 0o770]);
    await make("0700");
    expect([modeOf(top), modeOf(`${top}/b`)]).toEqual([0o755, 0o700]);
  });

  it("have links that lead to them, but none in the place of something else", async () => {
    onTestFinished(() => rm(top, { recursive: true, force: true }));
    const given = settings(`RuntimeDirectory=${name}/a ${name}/a:${name}/x/b ${name}/a:${name}/c`);
    expect(directoryPaths(given)).toEqual([`${top}/a`]);
    await makeUnitDirectories(given, undefined);
    await makeUnitDirectories(given, undefined);
    expect([readlinkSync(`${top}/x/b`), readlinkSync(`${top}/c`)]).toEqual(["../a", "a"]);
    unlinkSync(`${top}/c`);
    mkdirSync(`${top}/c/kept`, { recursive: true });
    await expect(makeUnitDirectories(given, undefined)).rejects.toThrow(
      `RuntimeDirectory= ${top}/c: EEXIST`,
    );
    const cleanupPaths = new CleanupPaths(top, "notes", expect.fail);
    await cleanupPaths.remove(runtimeCleanupPaths(given, false), true);
    expect(readdirSync(top)).toEqual(["c", "x"]);
    expect([readdirSync(`${top}/x`), readdirSync(`${top}/c`)]).toEqual([[], ["kept"]]);
  });

  it("go to another user with all that is in them, and nothing else, whatever the old one does", async () => {
    onTestFinished(() => rm(top, { recursive: true, force: true }));
    const names = Array.from({ length: 500 }, (_, index) => `${index}`);
    for (const folder of ["own/inner", "other"]) {
      mkdirSync(join(top, folder), { recursive: true });
      for (const name of names) writeFileSync(join(top, folder, name), "");
    }
    const uids = (folder: string): Set<number> =>
      new Set(names.map((name) => lstatSync(join(top, folder, name)).uid));
    const made = makeUnitDirectories(settings(`RuntimeDirectory=${name}/own`), {
      uid: 12345,
      gid: 12345,
    });
    while (!uids("own/inner").has(12345)) await setImmediate();
    renameSync(`${top}/own/inner`, `${top}/own/moved`);
    symlinkSync("../other", `${top}/own/inner`);
    await made;
    expect([uids("own/moved"), uids("other")]).toEqual([new Set([12345]), new Set([0])]);
    expect(lstatSync(`${top}/own`).uid).toBe(12345);
  });
});
