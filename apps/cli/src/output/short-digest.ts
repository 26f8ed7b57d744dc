import { printable } from "./printable.js";

/** Returns the first 12 digits of a digest. */
export function shortDigest(digest: string): string {
  return printable(digest.replace(/^sha\d+:/, "").slice(0, 12));
}
