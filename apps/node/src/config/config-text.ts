import { closeSync, openSync, readSync } from "node:fs";
import { decodeText } from "@flotilla/internal";

const BYTES_MAX = 1024 * 1024;

/**
 * Reads a configuration file in UTF-8, with any line ending. The result has no byte order mark and ends
 * its lines with LF.
 *
 * @throws Error if the file cannot be read, is not UTF-8 or is larger than 1 MiB
 */
export function readConfigText(path: string): string {
  const failure = (message: string, hint: string): Error => new Error(`${message}; ${hint}`);
  return decodeText(readBounded(path), "the file", failure).replace(/\r\n?/g, "\n");
}

/** Counts what is read instead of asking for the size, which a pipe or device does not have. */
function readBounded(path: string): Buffer {
  const buffer = Buffer.allocUnsafe(BYTES_MAX + 1);
  const descriptor = openSync(path, "r");
  try {
    for (let length = 0; length <= BYTES_MAX;) {
      const count = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (count === 0) return buffer.subarray(0, length);
      length += count;
    }
  } finally {
    closeSync(descriptor);
  }
  throw new Error("the file is larger than 1 MiB, the limit for a configuration file");
}
