import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished } from "vitest";
import { markLostMounts } from "../lost-mounts.js";
import { listMountPoints, mountsTag } from "./host-paths.js";

const canRun = canMount && ["/usr/bin/mergerfs", "/dev/fuse"].every(existsSync);
if (!canRun) console.warn("skipped: needs root, mergerfs and FUSE");

it.runIf(canRun).for(["srv/pool/photos", "srv"])(
  "finds that %s lacks a disk of its mergerfs pool",
  async (path) => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-pool-")));
    const sh = (script) => execFileSync("sh", ["-ec", script], { cwd: root });
    onTestFinished(() => {
      spawnSync("umount", ["--lazy", "srv/pool", "a", "b"], { cwd: root });
      rmSync(root, { recursive: true });
    });
    sh("mkdir -p a b srv/pool; mount -t tmpfs test a; mount -t tmpfs test b; mkdir a/photos");
    sh('mergerfs -o minfreespace=1M "$PWD/a:$PWD/b" srv/pool');

    const series = [];
    for (const change of ["", "umount --lazy b", "mount -t tmpfs test b"]) {
      sh(change);
      const mounts = await mountsTag(join(root, path), await listMountPoints());
      series.push({ lineage: "own", item: "photos", time: series.length, mounts });
    }

    const lost = markLostMounts(series).map(({ lostMounts }) => lostMounts);
    expect(lost).toEqual([undefined, [join(root, "b")], undefined]);
  },
);
