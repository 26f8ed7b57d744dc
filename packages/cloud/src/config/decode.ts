import { gunzipSync } from "node:zlib";
import { decodeText, messageOf } from "@flotilla/internal";
import type { Diagnostic } from "../plan.js";

/** The size limit of user data, also after decompression. */
export const USER_DATA_BYTES_MAX: number = 1024 * 1024;

/** Returns the text of user data, which may be compressed, with LF line ends and without a BOM. */
export function decodeUserData(input: string | Uint8Array): string | Diagnostic {
  const fail = (message: string): Diagnostic => ({
    severity: "error",
    line: 1,
    column: 1,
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
  try {
    return decodeText(bytes, "the user data", notText).replaceAll(/\r\n?/g, "\n");
  } catch (error) {
    const { message, hint, line } = error as ReturnType<typeof notText>;
    return { ...fail(message), line, hint };
  }
}

function notText(
  message: string,
  hint: string,
  line: number,
): Error & { hint: string; line: number } {
  return Object.assign(new Error(message), { hint, line });
}
