import { closeSync, openSync, readSync } from "node:fs";

const BYTES_MAX = 1024 * 1024;

/**
 * Reads a configuration file as editors save it: UTF-8, or UTF-16 with a byte order mark, and any
 * line ending. The result has no byte order mark and ends its lines with LF.
 *
 * @throws Error if the file cannot be read or is larger than 1 MiB
 */
export function readConfigText(path: string): string {
  const bytes = readBounded(path);
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, "\n");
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

function encodingOf([first, second]: Buffer): string {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}
