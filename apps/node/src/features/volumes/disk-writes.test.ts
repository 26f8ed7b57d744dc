import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { sectorsWritten } from "./disk-writes.js";

it("counts a synced write, where the file system has a device", async (test) => {
  const path = mkdtempSync(join(tmpdir(), "flotilla-disk-writes-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  const fields = mounts.map((line) => line.split(" "));
  const [, , device] = fields.findLast(([, , , , at]) => at === "/" || path.startsWith(`${at}/`));
  if (!existsSync(`/sys/dev/block/${device}`)) test.skip("the temporary directory has no device");

  const before = await sectorsWritten(path);
  writeFileSync(join(path, "file"), Buffer.alloc(512 * 1_000, 1), { flush: true });
  expect(await sectorsWritten(path)).toBeGreaterThanOrEqual(before + 1_000);
});

it.each(["/proc", "/no/such/path"])("has no count for %s", async (path) => {
  expect(await sectorsWritten(path)).toBeUndefined();
});
