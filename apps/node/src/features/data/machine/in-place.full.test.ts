import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished } from "vitest";
import { InPlace } from "./in-place.js";

const hasMergerfs = canMount && ["/usr/bin/mergerfs", "/dev/fuse"].every(existsSync);

function setUp() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-mergerfs-"));
  onTestFinished(() => {
    spawnSync("umount", ["--lazy", join(root, "pool")]);
    rmSync(root, { recursive: true });
  });
  const sh = (script: string) =>
    execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" });
  // With this policy, which is the default, mergerfs renames nothing into a directory of another disk.
  sh(`mkdir a b pool; mergerfs -o category.create=epmfs,minfreespace=1M "$PWD/a:$PWD/b" pool`);
  const list = (name: string) => sh(`cd ${name}; find . | sort; grep -r . | sort`);
  return { sh, list, path: join(root, "pool/media") };
}

it.runIf(hasMergerfs)(
  "replaces a directory that spans the disks of a mergerfs pool, and keeps the earlier files",
  async () => {
    const { sh, list, path } = setUp();
    sh(`for disk in a b; do
        mkdir -p $disk/media/series $disk/media/only-$disk
        echo $disk | tee $disk/media/$disk $disk/media/series/$disk $disk/media/only-$disk/file
      done
      mkdir -p saved/series; echo saved | tee saved/a saved/series/first
      cp -a pool/media before`);

    const place = new InPlace({ path }, "id", new AbortController().signal);
    await place.stage({ isFile: false, fill: async (to) => void sh(`cp -aT saved ${to}`) });
    const kept = await place.install();

    expect(list(path)).toBe(list("saved"));
    expect(kept.map(list)).toEqual([list("before")]);
    expect(await place.dropSpare(join(path, "../../before"))).toEqual([]);
  },
);

it.runIf(hasMergerfs)("installs every share of a staged directory that spans disks", async () => {
  const { sh, list, path } = setUp();
  sh(`mkdir a/media
    for disk in a b; do
      mkdir -p $disk/media.flotilla-rollback-id/series
      echo $disk >$disk/media.flotilla-rollback-id/series/$disk
    done
    cp -a pool/media.flotilla-rollback-id saved`);
  await new InPlace({ path }, "id", new AbortController().signal).install();
  expect(list(path)).toBe(list("saved"));
});

it.runIf(hasMergerfs)("keeps an open file that cannot be renamed to the others", async () => {
  const { sh, path } = setUp();
  sh("mkdir a/media b/media; echo a >a/media/a; echo b >b/media/b");
  const files = ["a", "b"].map((name) => openSync(join(path, name), "a"));
  const place = new InPlace({ path }, "id", new AbortController().signal);
  await place.stage({ isFile: false, fill: async () => {} });
  const kept = await place.install();
  for (const file of files) {
    writeSync(file, "late\n");
    closeSync(file);
  }
  expect(sh(`grep -rh late ${kept.join(" ")}`)).toBe("late\nlate\n");
  expect(sh("ls pool/media")).toBe("");
});
