import { isUtf8 } from "node:buffer";

/** Marks invalid bytes. Decoding valid UTF-8 never produces it. */
const LONE_SURROGATE = "\udfff";

/**
 * Decodes a unit file. Invalid UTF-8 becomes a character that the parser rejects outside comments,
 * as systemd does.
 *
 * @example
 * ```ts
 * parseUnitFile(decodeUnitFile(Buffer.from("[Unit]\n"))).sections[0].name; // "Unit"
 * ```
 */
export function decodeUnitFile(bytes: Buffer): string {
  const text = bytes.toString("utf8");
  return isUtf8(bytes) ? text : text.replaceAll("\ufffd", LONE_SURROGATE);
}
