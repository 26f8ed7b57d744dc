import { execFileSync } from "node:child_process";
import { mkdtempSync, rmdirSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished } from "vitest";
import { makeDirectories } from "./make-directories.js";

it.runIf(canMount)("creates directories until the disk is full, and then says so", async () => {
  const disk = mkdtempSync(join(tmpdir(), "flotilla-full-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", "nr_inodes=3", "tmpfs", disk]);
  onTestFinished(() => {
    execFileSync("umount", [disk]);
    rmdirSync(disk);
  });

  expect(await makeDirectories(join(disk, "a/b"), 0o700)).toBe(join(disk, "a"));
  expect(statSync(join(disk, "a/b")).mode & 0o777).toBe(0o700);
  await expect(makeDirectories(join(disk, "c/d"))).rejects.toMatchObject({ code: "ENOSPC" });
});
