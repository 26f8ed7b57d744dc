import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { nodeFileSystem } from "./file-system.js";

it("reads only regular files, because a pipe could block forever", () => {
  const disk = nodeFileSystem();
  expect(disk.readFile("/dev/null")).toBeUndefined();
});

it.runIf(process.platform === "linux")("reads a regular file that reports no size", () => {
  expect(nodeFileSystem().readFile("/proc/self/status")).toContain("Name:");
});

it("keeps file and folder symlinks inside an alternate root", () => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-units-"));
  try {
    mkdirSync(join(root, "store/etc"), { recursive: true });
    mkdirSync(join(root, "etc"));
    writeFileSync(join(root, "store/etc/a.service"), "[Service]\n");
    symlinkSync("/store/etc", join(root, "etc/systemd"));
    symlinkSync("/etc/systemd/a.service", join(root, "store/etc/b.service"));
    symlinkSync("../../../../proc/self/status", join(root, "store/etc/out.service"));
    symlinkSync("loop", join(root, "loop"));
    const disk = nodeFileSystem({ root });
    expect(disk.readFolder("/etc/systemd")).toEqual(["a.service", "b.service", "out.service"]);
    expect(disk.readFile("/etc/systemd/b.service")).toBe("[Service]\n");
    expect(disk.readLink("/etc/systemd/b.service")).toBe("/etc/systemd/a.service");
    expect(disk.readFile("/etc/systemd/out.service")).toBeUndefined();
    expect(disk.readFile("/loop/a")).toBeUndefined();
  } finally {
    rmSync(root, { recursive: true });
  }
});
