import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createSubpath } from "./subpath.js";

it("creates missing directories, but none through a symbolic link", async () => {
  const root = mkdtempSync(join(tmpdir(), "subpath-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [volume, outside] = [join(root, "volume"), join(root, "outside")];
  for (const path of [volume, outside]) mkdirSync(path);
  symlinkSync(outside, join(volume, "link"));
  await createSubpath(volume, "a/b");
  await createSubpath(volume, "link/c");
  expect([readdirSync(join(volume, "a")), readdirSync(outside)]).toEqual([["b"], []]);
});
