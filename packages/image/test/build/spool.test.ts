import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { encodeTar, readContent } from "../../src/build/files/content.js";
import { Pacer } from "../../src/build/files/pacer.js";
import { Spool } from "../../src/build/files/spool.js";

it("keeps small and large files apart, and leaves no file open after reading them", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-spool-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const pacer = new Pacer(undefined);
  const spool = new Spool(join(directory, "spool"), pacer);
  const files = [3, 200_000, 0, 100_000, 700_000, 5].map((size, i) => Buffer.alloc(size, i + 1));
  const listing = [];
  for (const file of files) {
    const content = await spool.addBuffered([file]);
    listing.push(["/f", { type: "file", mode: 0, uid: 0, gid: 0, mtime: 0, ...content }]);
  }
  spool.flush();
  spool.close();
  const open = readdirSync("/dev/fd").length;
  const read = listing.map(([, entry]) => Buffer.concat([...readContent(entry)]));
  expect(read.map((bytes, i) => bytes.equals(files[i]))).not.toContain(false);
  for await (const chunk of encodeTar(listing, pacer)) if (chunk.length === 700_000) break;
  expect(readdirSync("/dev/fd")).toHaveLength(open);
});
