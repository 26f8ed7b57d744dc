import { execFileSync } from "node:child_process";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { gzip, rechunk } from "./compression.js";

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
