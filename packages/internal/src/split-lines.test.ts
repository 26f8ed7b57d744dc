import { PassThrough, Readable } from "node:stream";
import { expect, it } from "vitest";
import { splitLines } from "./split-lines.js";

it.each([
  ["a\u2028b\u2029c\rd\n", ["a\u2028b\u2029c\rd"]],
  ["a\r\n\nü", ["a", "", "ü"]],
  ["", []],
])("splits %j only at line feeds, wherever its chunks end", async (text, lines) => {
  const bytes = Buffer.from(text);
  for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
    expect(await splitLines(Readable.from(chunks)).toArray()).toEqual(lines);
  }
});

it("fails if its input does", async () => {
  const input = new PassThrough();
  const reading = splitLines(input).toArray();
  input.destroy(new Error("lost"));
  await expect(reading).rejects.toThrow("lost");
});
