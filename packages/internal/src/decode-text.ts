/**
 * Decodes a text file, which must be UTF-8, and drops its byte order mark. Otherwise it throws the error
 * that `failure` makes of a message, which names the file and the line, a hint and the line's number.
 */
export function decodeText(
  bytes: Uint8Array,
  name: string,
  failure: (message: string, hint: string, line: number) => Error,
): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    const line = firstInvalidLine(bytes);
    throw failure(`${name} is not UTF-8 text (line ${line})`, "save the file as UTF-8", line);
  }
}

function firstInvalidLine(bytes: Uint8Array): number {
  // Only valid bytes are the same after decoding and encoding.
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  const repaired = new TextEncoder().encode(text);
  const offset = repaired.findIndex((byte, index) => byte !== bytes[index]);
  return bytes.subarray(0, offset).filter((byte) => byte === 0x0a).length + 1;
}
