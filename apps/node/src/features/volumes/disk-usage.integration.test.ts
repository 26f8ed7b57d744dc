import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { diskUsage } from "./sizes.js";

const MIB = 2 ** 20;

it.each([
  { excluded: "a[bc]", similar: "ab" },
  { excluded: "a**", similar: "abc" },
  { excluded: "a?", similar: "ab" },
  { excluded: "a\\b]", similar: "ab]" },
])("leaves out $excluded, but counts $similar", async ({ excluded, similar }) => {
  using root = mkdtempDisposableSync(join(tmpdir(), "flotilla-du-"));
  for (const [name, bytes] of [
    [excluded, 2 * MIB],
    [similar, MIB],
  ]) {
    mkdirSync(join(root.path, name));
    writeFileSync(join(root.path, name, "file"), Buffer.alloc(bytes, 1));
  }
  const signal = new AbortController().signal;
  const bytes = await diskUsage(root.path, signal, [join(root.path, excluded)]);
  expect(Math.round(bytes / MIB)).toBe(1);
});
