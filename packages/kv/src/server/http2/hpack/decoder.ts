import type { Buffer } from "node:buffer";
import { HeaderField } from "./header-field.js";
import { HpackError } from "./hpack-error.js";
import { decodeHuffman } from "./huffman.js";
import { STATIC_TABLE } from "./static-table.js";

/** The default SETTINGS_HEADER_TABLE_SIZE, which this server does not change. */
const TABLE_BYTES = 4096;
/** No valid index or length is this large. */
const INTEGER_MAX = 2 ** 28;

const STATIC_FIELDS = STATIC_TABLE.map(([name, value]) => new HeaderField(name, value));

/**
 * Decodes one connection's header blocks (RFC 7541). They share the dynamic table, so every block
 * must be decoded, in order.
 */
export class HpackDecoder {
  /** Newest first. */
  readonly #table: HeaderField[] = [];
  #size = 0;
  #maxSize = TABLE_BYTES;
  /** Counts table changes. While it is unchanged, identical blocks decode identically. */
  changes = 0;

  #bytes!: Buffer;
  #at = 0;
  #end = 0;

  /** Calls `take` for each field of the block `bytes[start, end)`. Throws HpackError. */
  decode(bytes: Buffer, start: number, end: number, take: (field: HeaderField) => void): void {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    let mayResize = true;
    while (this.#at < end) {
      const first = bytes[this.#at] as number;
      if (first & 0x80) take(this.#indexed(this.#integer(7)));
      else if (first & 0x40) {
        const field = this.#literal(6);
        this.#insert(field);
        take(field);
      } else if (first & 0x20) {
        if (!mayResize) throw new HpackError("table size update in the middle of a header block");
        this.#resize(this.#integer(5));
        continue;
      } else take(this.#literal(4));
      mayResize = false;
    }
  }

  #indexed(index: number): HeaderField {
    const field =
      index <= STATIC_FIELDS.length
        ? STATIC_FIELDS[index - 1]
        : this.#table[index - STATIC_FIELDS.length - 1];
    if (field === undefined) throw new HpackError(`invalid header index ${index}`);
    return field;
  }

  #literal(prefixBits: number): HeaderField {
    const index = this.#integer(prefixBits);
    const name = index === 0 ? this.#string() : this.#indexed(index).name;
    return new HeaderField(name, this.#string());
  }

  /** RFC 7541 §5.1 */
  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = (this.#bytes[this.#at++] as number) & mask;
    if (value < mask) return value;
    for (let scale = 1; value < INTEGER_MAX; scale *= 128) {
      if (this.#at >= this.#end) break;
      const byte = this.#bytes[this.#at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new HpackError("integer is too large or truncated");
  }

  #string(): string {
    if (this.#at >= this.#end) throw new HpackError("truncated header");
    const isHuffman = ((this.#bytes[this.#at] as number) & 0x80) !== 0;
    const length = this.#integer(7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#end) throw new HpackError("a string is longer than its block");
    if (isHuffman) return decodeHuffman(this.#bytes, start, this.#at);
    return this.#bytes.toString("latin1", start, this.#at);
  }

  #insert(field: HeaderField): void {
    this.changes++;
    this.#size += field.size;
    this.#table.unshift(field);
    this.#evict();
  }

  #resize(size: number): void {
    if (size > TABLE_BYTES)
      throw new HpackError(`table size ${size} exceeds the limit of ${TABLE_BYTES} bytes`);
    this.changes++;
    this.#maxSize = size;
    this.#evict();
  }

  #evict(): void {
    while (this.#size > this.#maxSize) this.#size -= this.#table.pop()?.size ?? 0;
  }
}
