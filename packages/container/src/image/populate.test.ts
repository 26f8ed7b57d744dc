import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { populateVolume } from "./populate.js";

it.each([
  ["while it copied", [".flotilla-copying/a"]],
  ["while it moved the copy into place", ["a", ".flotilla-copied/b"]],
])("fills a volume completely after a crash %s", async (_, left) => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-populate-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [image, volume] = [join(root, "image"), join(root, "volume")];
  mkdirSync(image, { mode: 0o700 });
  for (const path of [
    join(image, "a"),
    join(image, "b"),
    ...left.map((one) => join(volume, one)),
  ]) {
    mkdirSync(join(path, ".."), { recursive: true });
    writeFileSync(path, "");
  }
  await populateVolume(image, volume, (from, to) => cp(from, to, { recursive: true }));
  expect(readdirSync(volume).sort()).toEqual(["a", "b"]);
  expect(statSync(volume).mode & 0o777).toBe(0o700);
});
