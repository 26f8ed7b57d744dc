import { expect, it } from "vitest";
import { decodeText } from "./decode-text.js";

const decode = (bytes) =>
  decodeText(bytes, ".env", (message, hint) => new Error(`${message}; ${hint}`));

it("drops a byte order mark, and keeps line endings", () => {
  expect(decode(Buffer.from("\uFEFFA=ü\r\n"))).toBe("A=ü\r\n");
});

it.each([
  ["UTF-16", Buffer.from("\uFEFFA=1\n", "utf16le"), 1],
  ["Latin-1", Buffer.from("A=1\nB=ü\nC=3\n", "latin1"), 2],
  ["a cut character", Buffer.from("\uFEFFA=\uFFFD\nB=2\nC=€").subarray(0, -1), 3],
])("refuses %s, and names the line and the fix", (_, bytes, line) => {
  expect(() => decode(bytes)).toThrow(
    `.env is not UTF-8 text (line ${line}); save the file as UTF-8`,
  );
});
