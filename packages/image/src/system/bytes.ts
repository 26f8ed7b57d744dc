/**
 * A string with one character per byte (Latin-1). File names and extended attributes need not be
 * UTF-8, so layer code keeps them in this form. Comparing such strings compares their bytes.
 */
export type ByteString = string;

const NOT_ASCII = /[\u0080-\uffff]/;

/** Encodes text as UTF-8. */
export function toBytes(text: string): ByteString {
  return NOT_ASCII.test(text) ? Buffer.from(text).toString("latin1") : text;
}

/** Decodes UTF-8 for display. */
export function toText(bytes: ByteString): string {
  return NOT_ASCII.test(bytes) ? Buffer.from(bytes, "latin1").toString() : bytes;
}

/** Converts a path to the form that `node:fs` passes on unchanged. */
export function fsPath(bytes: ByteString): string | Buffer {
  return NOT_ASCII.test(bytes) ? Buffer.from(bytes, "latin1") : bytes;
}

/** Quotes a name for an error message, with control characters escaped. */
export function quote(bytes: ByteString): string {
  return JSON.stringify(toText(bytes.length > 300 ? `${bytes.slice(0, 300)}...` : bytes));
}
