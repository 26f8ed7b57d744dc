import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { encodeTar, fingerprint } from "../../src/build/files/content.js";
import { hostTree } from "../../src/build/files/host-tree.js";
import { Pacer } from "../../src/build/files/pacer.js";
import { walk } from "../../src/build/files/tree.js";
import { collect, file, tar } from "../support/images.js";
import { expectFailure, filesOf, NO_FILES, useScratch } from "../support/stores.js";

const scratch = useScratch();
const pacer = new Pacer(undefined);

/** Writes files with these sizes, and lists them with their hashes as COPY does. */
async function contextOf(sizes: number[]) {
  const directory = scratch.path();
  mkdirSync(directory);
  const files = sizes.map((size, i) => file(String(i).padStart(2, "0"), randomBytes(size)));
  for (const { path, content } of files) writeFileSync(join(directory, path), content);
  const { listing } = await fingerprint([...walk(hostTree(directory), "/")], pacer);
  return { directory, files, listing };
}

it("encodes the same bytes wherever a file lies among the chunks", async () => {
  const fitsExactly = 256 * 1024 - 512;
  const sizes = [0, 1, fitsExactly, fitsExactly + 1, fitsExactly, 512, 200_000, 100_000, 1_100_001];
  const { files, listing } = await contextOf([...sizes, 300_003, 7, 400_001]);
  const expected = tar(files.map((one, i) => ({ ...one, mode: listing[i]![1].mode, mtime: 5 })));
  expect((await collect(encodeTar(listing, pacer, 5))).equals(expected)).toBe(true);
});

it.each([
  ["a small file is rewritten", 100, 100],
  ["a small file shrinks", 100, 50],
  ["a large file is rewritten", 300_000, 300_000],
  ["a large file shrinks", 300_000, 299_999],
])("stores no layer if %s after it was hashed", async (_, before, after) => {
  await using store = await scratch.open();
  const { directory, listing } = await contextOf([600_000, before]);
  writeFileSync(join(directory, "01"), randomBytes(after));
  const layer = store.createLayer(encodeTar(listing, pacer));
  await expectFailure(layer, "invalid-context", /01" changed while it was being read/);
  expect(filesOf(store)).toEqual(NO_FILES);
});
