import { isUtf8 } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { messageOf } from "@flotilla/internal";
import type { Diagnostic } from "../plan.js";

/** The size limit of user data, also after decompression. */
export const USER_DATA_BYTES_MAX: number = 1024 * 1024;

/** Returns the text of user data, which may be compressed, with LF line ends and without a BOM. */
export function decodeUserData(input: string | Uint8Array): string | Diagnostic {
  const fail = (message: string, line = 1, column = 1): Diagnostic => ({
    severity: "error",
    line,
    column,
    message,
  });
  const tooLarge = fail("the user data is larger than 1 MiB");
  let bytes: Buffer = Buffer.from(input);
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) {
    try {
      bytes = gunzipSync(bytes, { maxOutputLength: USER_DATA_BYTES_MAX });
    } catch (error) {
      return error instanceof RangeError ? tooLarge : fail(`invalid gzip: ${messageOf(error)}`);
    }
  }
  if (bytes.length > USER_DATA_BYTES_MAX) return tooLarge;
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[bytes.toString("hex", 0, 2)];
  const text = new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, "\n");
  if (encoding !== undefined || isUtf8(bytes)) return text;
  const before = text.slice(0, text.indexOf("\ufffd")).split("\n");
  return fail("the text is not UTF-8", before.length, (before.at(-1)?.length ?? 0) + 1);
}
