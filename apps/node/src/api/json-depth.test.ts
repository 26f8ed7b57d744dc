import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { readBody } from "./router.js";

const read = (json: string) => readBody(Readable.from([Buffer.from(json)]) as IncomingMessage);
const nested = (levels: number) => `${'{"a":'.repeat(levels - 1)}[]${"}".repeat(levels - 1)}`;

it("refuses a body that is nested deeper than 64 levels", async () => {
  await expect(read(nested(64))).resolves.toHaveProperty("a");
  await expect(read(nested(65))).rejects.toMatchObject({
    code: "bad-request",
    message: expect.stringContaining("limit of 64 levels"),
  });
});

it("counts neither siblings nor brackets in strings", async () => {
  const body = { list: Array(100).fill({}), path: "\\", content: `"${"[".repeat(100)}` };
  expect(await read(JSON.stringify(body))).toEqual(body);
});
