import { Buffer } from "node:buffer";
import { HpackError } from "./hpack-error.js";

/**
 * Code length of each byte and of EOS (RFC 7541, Appendix B). The code is canonical: codes are
 * assigned consecutively by length, then by symbol.
 */
// biome-ignore format: a table
const LENGTHS: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28,
  28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
  6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6,
  5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
  7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
  15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5,
  6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
  20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23,
  24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
  22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23,
  21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
  26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,
  19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
  20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23,
  26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
  30,
];
const END_OF_STRING = 256;
/** The shortest code length, which bounds the decoded size. */
const LENGTH_MIN = 5;
const PADDING_BITS_MAX = 7;

/** Decoding tree with two entries per node: the next node's index, or `~symbol` (negative). */
const TREE: Int16Array = tree();

function tree(): Int16Array {
  const nodes = new Int16Array(2 * END_OF_STRING);
  let used = 1;
  let code = 0;
  let length = 0;
  const symbols = LENGTHS.map((bits, symbol) => ({ bits, symbol }));
  symbols.sort((a, b) => a.bits - b.bits || a.symbol - b.symbol);
  for (const { bits, symbol } of symbols) {
    code = code * 2 ** (bits - length);
    length = bits;
    let node = 0;
    for (let bit = bits - 1; bit > 0; bit--) {
      const branch = 2 * node + ((code >>> bit) & 1);
      if (nodes[branch] === 0) nodes[branch] = used++;
      node = nodes[branch] as number;
    }
    nodes[2 * node + (code & 1)] = ~symbol;
    code++;
  }
  return nodes;
}

let scratch: Buffer = Buffer.allocUnsafe(1024);

/** Decodes the Huffman string in `bytes[start, end)`. Throws HpackError. */
export function decodeHuffman(bytes: Uint8Array, start: number, end: number): string {
  const most = Math.ceil(((end - start) * 8) / LENGTH_MIN);
  if (scratch.length < most) scratch = Buffer.allocUnsafe(most);
  let length = 0;
  let node = 0;
  let pending = 0;
  let ones = true;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    for (let bit = 7; bit >= 0; bit--) {
      const one = (byte >>> bit) & 1;
      const next = TREE[2 * node + one] as number;
      pending++;
      ones &&= one === 1;
      if (next >= 0) {
        node = next;
        continue;
      }
      if (~next === END_OF_STRING) throw new HpackError("EOS symbol inside a Huffman string");
      scratch[length++] = ~next;
      node = 0;
      pending = 0;
      ones = true;
    }
  }
  if (pending > PADDING_BITS_MAX || !ones) throw new HpackError("invalid Huffman padding");
  return scratch.toString("latin1", 0, length);
}
