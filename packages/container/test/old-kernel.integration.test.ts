import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { canMountMappedOverlay } from "../src/image/mapped-overlay.js";
import { hasUserNamespaces } from "../src/image/support.js";
import { checkContainerSupport } from "../src/index.js";
import { stepsCommand } from "../src/oci/steps.js";

vi.mock("node:os", async (original) => ({
  ...(await original()),
  release: () => "5.14.0-503.el9",
}));

const { available } = await checkContainerSupport();

it.runIf(available)("tries an ID-mapped overlay on a kernel whose number is too low", () => {
  const [major, minor] = execFileSync("uname", ["-r"]).toString().split(".").map(Number);
  if (major * 100 + minor >= 519) expect(hasUserNamespaces()).toBe(true);
  expect(canMountMappedOverlay("/proc")).toBe(false);
});

it.runIf(available)("sets the same mount options without mount_setattr, as on Linux 5.10", () => {
  const cwd = mkdtempSync(join(tmpdir(), "flotilla-mounts-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const script = join(import.meta.dirname, "../helper/container.pl");
  const { argv } = stepsCommand({ perl: "perl", script }, "/dev/null", [
    ["unshare"],
    ["stage", join(cwd, "stage")],
    ["bind", join(cwd, "source"), "a b", "rdR"],
    ["bind", join(cwd, "source"), "a bc", "x"],
    ["bind", join(cwd, "source"), "c", "R"],
    ["read-only", "c"],
    ["exec", "cut", "-d", " ", "-f", "5,6", "/proc/self/mountinfo"],
  ]);
  const prepare = `mkdir -p source stage; mount -t tmpfs -o noexec tmpfs source
    mkdir source/inner; mount -t tmpfs -o nosuid,noatime tmpfs source/inner; exec "$@"`;
  const mounts = (command: readonly string[]) =>
    execFileSync("unshare", ["--mount", "sh", "-ec", prepare, "sh", ...command], { cwd })
      .toString()
      .match(/(?<=\/stage\/).*/g);
  const old = mounts(argv.map((word) => word.replace(/mount_setattr=\d+/, "mount_setattr=9999")));
  expect(old).toEqual(mounts(argv));
  expect(old).toContain("a\\040b/inner ro,nosuid,nodev,noatime");
  expect(old).toContain("a\\040bc rw,relatime");
});
