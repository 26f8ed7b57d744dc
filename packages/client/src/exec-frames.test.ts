import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { decodeExecFrames, encodeExecMessage } from "./exec-frames.js";

const decode = (...chunks: Uint8Array[]) =>
  Readable.from(decodeExecFrames(Readable.from(chunks))).toArray();

it("decodes frames wherever a chunk ends", async () => {
  const messages = [
    { type: "input", data: Buffer.from("a") },
    { type: "output", stream: "stdout", data: Buffer.from("\n") },
    { type: "output", stream: "stderr", data: Buffer.from([0xff]) },
    { type: "end", reason: "é" },
  ] as const;
  const withKeepalives = messages.flatMap((message) => [message, undefined]);
  const bytes = Buffer.concat(withKeepalives.flatMap((one) => encodeExecMessage(one, "frames")));
  expect(bytes.subarray(0, 11).toString("hex")).toBe("0000000001610300000000");
  for (let cut = 0; cut < bytes.length; cut++) {
    expect(await decode(bytes.subarray(0, cut), bytes.subarray(cut))).toEqual(messages);
  }
});

it.each([
  ["0100", "incomplete"],
  ["010000000261", "incomplete"],
  ["0400000000", "unknown kind 4"],
  ["0300100001", "more than 1 MiB"],
])("rejects the frame %s", async (hex, reason) => {
  await expect(decode(Buffer.from(hex, "hex"))).rejects.toThrow(reason);
});
