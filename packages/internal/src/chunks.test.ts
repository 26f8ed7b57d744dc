import { PassThrough, Readable } from "node:stream";
import { expect, it } from "vitest";
import { chunksOf, freeChunk } from "./chunks.js";

it("frees memory only with its last part, and never a pool", () => {
  const [own, pooled] = [Buffer.alloc(2 * Buffer.poolSize), Buffer.from("a")];
  freeChunk(own.subarray(0, -1));
  freeChunk(new Uint8Array(pooled.buffer));
  expect([own.length, pooled.length]).toEqual([2 * Buffer.poolSize, 1]);
  freeChunk(own.subarray(1));
  expect(own.length).toBe(0);
});

it("frees a chunk of the size that a socket reads", () => {
  const chunk = Buffer.alloc(64 * 1024);
  freeChunk(chunk);
  expect(chunk.length).toBe(0);
});

it("yields waiting chunks one by one", async () => {
  const stream = new PassThrough();
  for (const text of "abcdef") stream.write(text);
  expect((await Readable.from(chunksOf(stream.end())).toArray()).join()).toBe("a,b,c,d,e,f");
});

it("does not take a stream that closes early for a complete one", async () => {
  const stream = new PassThrough();
  const first = chunksOf(stream).next();
  stream.destroy();
  await expect(first).rejects.toThrow("closed before its end");
  await expect(chunksOf(stream).next()).rejects.toThrow("closed before its end");
});
