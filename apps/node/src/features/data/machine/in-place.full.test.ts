import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { InPlace } from "./in-place.js";

const hasMergerfs = process.getuid() === 0 && ["/usr/bin/mergerfs", "/dev/fuse"].every(existsSync);

// With this policy, which is the default, mergerfs renames nothing into a directory of another disk.
it.runIf(hasMergerfs).for(["keep", "delete"])(
  "replaces a directory that spans the disks of a mergerfs pool, and can %s the earlier files",
  async (earlier) => {
    const root = mkdtempSync(join(tmpdir(), "flotilla-mergerfs-"));
    onTestFinished(() => {
      spawnSync("umount", ["--lazy", join(root, "pool")]);
      rmSync(root, { recursive: true });
    });
    const sh = (script: string) =>
      execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" });
    sh(`for disk in a b; do
        mkdir -p $disk/media/series $disk/media/only-$disk
        echo $disk | tee $disk/media/$disk $disk/media/series/$disk $disk/media/only-$disk/file
      done
      mkdir -p pool saved/series; echo saved | tee saved/a saved/series/first
      mergerfs -o category.create=epmfs,minfreespace=1M "$PWD/a:$PWD/b" pool
      cp -a pool/media before`);

    const path = join(root, "pool/media");
    const place = new InPlace({ path, earlier }, "id", new AbortController().signal);
    await place.stage({ isFile: false, fill: async (to) => void sh(`cp -aT saved ${to}`) });
    const kept = await place.install();

    const list = (name: string) => sh(`cd ${name}; find . | sort; grep -r . | sort`);
    expect(list(path)).toBe(list("saved"));
    expect(kept.map(list)).toEqual(earlier === "keep" ? [list("before")] : []);
  },
);
