import { randomBytes } from "node:crypto";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { encodeTar, fingerprint } from "../../src/build/files/content.js";
import { hostTree } from "../../src/build/files/host-tree.js";
import { Pacer } from "../../src/build/files/pacer.js";
import { walk } from "../../src/build/files/tree.js";
import { packPath } from "../../src/tar/pack-path.js";
import { TarReader } from "../../src/tar/reader.js";
import { collect, file, stream, tar } from "../support/images.js";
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

/** Returns the content of an archive's first entry. */
async function firstContent(archive: Buffer) {
  const reader = new TarReader(stream(archive, archive.length));
  await reader.next();
  return await reader.read();
}

describe.each([
  ["a small file grows", 100, 150],
  ["a small file shrinks", 100, 50],
  ["a small file becomes large", 100, 300_000],
  ["a large file grows", 300_000, 400_000],
  ["a large file shrinks", 400_000, 300_000],
])("if %s after it was listed", (_, before, after) => {
  const [older, newer] = [randomBytes(before), randomBytes(after)];

  function listed() {
    const directory = scratch.path();
    const path = join(directory, "file");
    mkdirSync(directory);
    writeFileSync(path, older);
    return { path, listing: [...walk(hostTree(directory), "/")] };
  }

  it("an upload has its whole new content", async () => {
    const { path, listing } = listed();
    writeFileSync(path, newer);
    const content = await firstContent(await collect(encodeTar(listing, pacer)));
    expect(content?.equals(newer)).toBe(true);
  });

  it("COPY has its whole new content", async () => {
    const { path, listing } = listed();
    writeFileSync(path, newer);
    const hashed = await fingerprint(listing, pacer);
    const content = await firstContent(await collect(encodeTar(hashed.listing, pacer)));
    expect(content?.equals(newer)).toBe(true);
  });

  it("packPath sends the content that its header describes", async () => {
    const { path } = listed();
    const chunks = packPath(path, { name: "file" });
    const { value: header } = await chunks.next();
    writeFileSync(`${path}.new`, newer);
    renameSync(`${path}.new`, path);
    const content = await firstContent(Buffer.concat([header, await collect(chunks)]));
    expect(content?.equals(older)).toBe(true);
  });
});

it("refuses a listed file that has become a directory", async () => {
  const { directory } = await contextOf([100]);
  const listing = [...walk(hostTree(directory), "/")];
  rmSync(join(directory, "00"));
  mkdirSync(join(directory, "00"));
  await expectFailure(collect(encodeTar(listing, pacer)), "invalid-context", /00" changed while/);
});
