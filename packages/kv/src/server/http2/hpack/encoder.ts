import { Buffer } from "node:buffer";
import { STATIC_TABLE } from "./static-table.js";

/** Prefix length of a literal without indexing (RFC 7541 §6.2.2). */
const PREFIX_BITS = 4;

/** Sets the dynamic table size to 0 (RFC 7541 §6.3). It starts the first header block. */
export const NO_TABLE: Uint8Array = Uint8Array.of(0x20);

/**
 * Encodes headers using only the static table, so the block can be reused on any connection. Values
 * are latin1.
 */
export function encodeHeaders(fields: Readonly<Record<string, string>>): Buffer {
  const parts: Uint8Array[] = [];
  for (const [name, value] of Object.entries(fields)) {
    const whole = STATIC_TABLE.findIndex(([n, v]) => n === name && v === value);
    if (whole >= 0) {
      parts.push(Uint8Array.of(0x80 | (whole + 1)));
      continue;
    }
    const named = STATIC_TABLE.findIndex(([n]) => n === name);
    parts.push(integer(named + 1, PREFIX_BITS));
    if (named < 0) parts.push(...string(name));
    parts.push(...string(value));
  }
  return Buffer.concat(parts);
}

function string(text: string): Uint8Array[] {
  return [integer(text.length, 7), Buffer.from(text, "latin1")];
}

/** Encodes an integer (RFC 7541 §5.1), leaving the bits before the prefix zero. */
function integer(value: number, prefixBits: number): Uint8Array {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) return Uint8Array.of(value);
  const bytes = [mask];
  let rest = value - mask;
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
  return Uint8Array.from(bytes);
}
