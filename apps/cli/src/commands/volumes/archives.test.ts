import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { restore } from "./archives.js";

it("reports a truncated gzip archive as damaged", async () => {
  const folder = mkdtempSync(join(tmpdir(), "flotilla-archive-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "data.tar.gz");
  writeFileSync(file, gzipSync(Buffer.alloc(10_240)).subarray(0, 20));
  const upload = (_name, archive) =>
    buffer(archive).catch(() => Promise.reject(new Error("the connection was lost")));
  const context = { api: { volumes: { restore: upload } }, output: { show: async () => {} } };
  await expect(restore(context, "data", file, { quiet: true })).rejects.toThrow(
    "cannot restore volume data: the archive is damaged: unexpected end of file",
  );
});
