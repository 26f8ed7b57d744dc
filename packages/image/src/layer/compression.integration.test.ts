import { execFileSync } from "node:child_process";
import { buffer } from "node:stream/consumers";
import { constants, gzipSync, zstdCompressSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { decompress, gzip, rechunk } from "./compression.js";

const textOf = (bytes: number) =>
  Buffer.alloc(bytes, Array.from({ length: 5_000 }, (_, i) => i * i).join());

it("compresses a small layer to the bytes of plain zlib, so that its digest is stable", async () => {
  const text = textOf(1_000_000);
  expect((await buffer(gzip(rechunk([text])))).equals(gzipSync(text, { level: 4 }))).toBe(true);
});

it("compresses a large layer for GNU gzip, however its input is split", async () => {
  const text = textOf(9_500_001);
  const input = await buffer(gzip(rechunk([text])));
  expect(execFileSync("gzip", ["-d"], { input, maxBuffer: 2e7 }).equals(text)).toBe(true);
  expect((await buffer(gzip(rechunk([text.subarray(0, 7), text.subarray(7)])))).equals(input)).toBe(
    true,
  );
});

describe("zstd", () => {
  const params = { [constants.ZSTD_c_checksumFlag]: 1 };
  const [one, two] = [zstdCompressSync("one "), zstdCompressSync("two", { params })];
  const skippable = Buffer.from("502a4d1802000000abcd", "hex");
  const refusal = { code: "invalid-layer", message: expect.stringMatching(/zstd data is damaged/) };

  async function read(...chunks: Buffer[]): Promise<string> {
    let text = "";
    for await (const chunk of decompress(chunks)) text += chunk;
    return text;
  }

  it("reads all frames, however the input is split", async () => {
    const all = Buffer.concat([skippable, one, skippable, two, skippable]);
    for (let at = 10; at < all.length; at++) {
      expect(await read(all.subarray(0, at), all.subarray(at))).toBe("one two");
    }
  });

  it("refuses a frame that is cut anywhere after its magic number", async () => {
    for (let at = 4; at < two.length; at++) {
      await expect(read(two.subarray(0, at))).rejects.toMatchObject(refusal);
      await expect(read(one, two.subarray(0, at))).rejects.toMatchObject(refusal);
    }
  });

  it("refuses a later frame whose magic number is damaged", async () => {
    await expect(read(one, Buffer.from(two).fill(0, 0, 1), two)).rejects.toMatchObject(refusal);
  });

  it("refuses a frame that needs a window of 2 GiB", async () => {
    await expect(read(Buffer.from("28b52ffd00a8010000", "hex"))).rejects.toMatchObject(refusal);
  });

  it("takes no more input than its reader asks for", async () => {
    const bomb = zstdCompressSync(Buffer.alloc(16 << 20));
    let taken = 0;
    function* bombs(): Generator<Buffer> {
      while (++taken < 100) yield bomb;
    }
    let bytes = 0;
    for await (const chunk of decompress(bombs())) {
      bytes += chunk.length;
      if (bytes > 4 << 20) break;
    }
    expect(taken).toBe(1);
  });
});
