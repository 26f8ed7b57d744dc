import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished } from "vitest";
import { newCopyId } from "../../volumes/copies.js";
import { VolumeDisk } from "../../volumes/volume-disk.js";
import { CheckpointDisk } from "./checkpoint-disk.js";

const { signal } = new AbortController();

it.for([
  ["copy", ":", []],
  ["copy", "echo late >dir/new", ["dir", "dir/new"]],
  ["snapshot", ":", []],
  // The same size and modification time must not hide a write.
  ["snapshot", "echo 2 >file; touch -r dir/file file", ["file"]],
])(
  "keeps only the host's writes to a replaced volume (%s, %s)",
  { timeout: 60_000 },
  async ([method, write, expected], { skip }) => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-replaced-")));
    const volumes = new VolumeDisk(join(root, "volumes"), signal, () => false);
    onTestFinished(async () => {
      await volumes.pool.close();
      rmSync(root, { recursive: true });
    });
    const isSnapshot = method === "snapshot";
    if (isSnapshot && !(canMount && volumes.pool.isAvailable)) skip("it needs btrfs");

    const copy = { name: "data", id: newCopyId() };
    await (isSnapshot ? volumes.createSubvolume(copy) : volumes.create(copy));
    const sh = (script: string) =>
      execFileSync("sh", ["-ec", script], { cwd: volumes.pathOf(copy) });
    sh("mkdir dir; echo 1 | tee file dir/file; touch -r dir/file file");

    const local = { disk: volumes, expect: async (one) => volumes.pathOf(one) };
    const disk = new CheckpointDisk(local, root, () => []);
    const id = newCopyId();
    const part = { ...copy, machine: "m1", method, pause: "stop" };
    await disk.parts.flush([part]);
    await (isSnapshot ? disk.parts.snapshot(id, part) : disk.parts.copy(id, part, signal));
    sh(write);

    const kept = await disk.targets.keepReplacedCopy(id, part, signal);
    expect(await disk.targets.keepReplacedCopy(id, part, signal)).toEqual(kept);
    await volumes.delete(copy);
    expect(kept).toHaveLength(Math.min(1, expected.length));
    expect(kept.flatMap((path) => readdirSync(path, { recursive: true })).sort()).toEqual(expected);
  },
);
