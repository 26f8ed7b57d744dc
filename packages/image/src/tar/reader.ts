import { ImageError } from "../errors.js";
import { type ByteString, quote } from "../system/bytes.js";
import { BLOCK, checksumOf, PAX_XATTR, paddingOf, type TarHeader, TYPE_FLAGS } from "./header.js";

const MAX_EXTENSION_BYTES = 1024 * 1024;
const MAX_ID = 2 ** 32 - 2;
const EMPTY = Buffer.alloc(0);
const ZERO_BLOCK = Buffer.alloc(BLOCK);
const TYPES = new Map<string, TarHeader["type"]>([
  ...Object.entries(TYPE_FLAGS).map(([type, flag]) => [flag, type as TarHeader["type"]] as const),
  ["\0", "file"],
  ["7", "file"],
]);

type Records = Map<ByteString, ByteString>;

function damaged(problem: string): ImageError {
  return new ImageError("invalid-layer", `the tar archive ${problem}`);
}

function text(block: Buffer, start: number, length: number): ByteString {
  let end = start;
  while (end < start + length && block[end] !== 0) end++;
  return block.toString("latin1", start, end);
}

/** Reads an octal or base-256 field. Returns NaN if it is neither. */
function numeric(block: Buffer, start: number, length: number): number {
  if (block[start]! & 0x80) {
    const bits = BigInt(`0x${block.toString("hex", start, start + length)}`);
    return Number(BigInt.asIntN(length * 8 - 1, bits));
  }
  // The usual form, digits and then NUL, needs no string.
  let value = 0;
  let end = start;
  for (; end < start + length && (block[end]! & 0xf8) === 0x30; end++) {
    value = value * 8 + (block[end]! & 7);
  }
  if (end === start + length || block[end] === 0) return value;
  const digits = text(block, start, length).trim();
  return /^[0-7]*$/.test(digits) ? Number.parseInt(digits || "0", 8) : Number.NaN;
}

function parsePax(data: ByteString, records: Records): void {
  for (let start = 0; start < data.length;) {
    const space = data.indexOf(" ", start);
    const equals = data.indexOf("=", space);
    const end = start + Number(data.slice(start, space));
    if (!(start < space && space < equals && equals < end) || data[end - 1] !== "\n") {
      throw damaged("has a malformed PAX record");
    }
    records.set(data.slice(space + 1, equals), data.slice(equals + 1, end - 1));
    start = end;
  }
}

function parsePaxTime(value: ByteString): [seconds: number, nanoseconds: number] {
  const [, whole, fraction = ""] = /^(-?\d+)(?:\.(\d*))?$/.exec(value) ?? [];
  const nanoseconds = Number(fraction.padEnd(9, "0").slice(0, 9));
  if (value.startsWith("-") && nanoseconds > 0) return [Number(whole) - 1, 1e9 - nanoseconds];
  return [Number(whole), nanoseconds];
}

function decode(block: Buffer, records: Records): TarHeader {
  const prefix = text(block, 257, 6) === "ustar" ? text(block, 345, 155) : "";
  const path = records.get("path") || (prefix && `${prefix}/`) + text(block, 0, 100);
  const linkTarget = records.get("linkpath") || text(block, 157, 100);
  const flag = String.fromCharCode(block[156]!);
  const flagged = TYPES.get(flag);
  if (flagged === undefined || records.has("GNU.sparse.size") || records.has("GNU.sparse.major")) {
    const kind = flagged || flag === "S" ? "is a sparse file" : `has the type ${quote(flag)}`;
    throw new ImageError("unsupported", `tar entry ${quote(path)} ${kind}, which is not supported`);
  }
  const integer = (name: string, start: number, length: number, max: number): number => {
    const record = records.get(name);
    const value = record ? Number(record) : numeric(block, start, length);
    if (Number.isInteger(value) && value >= 0 && value <= max) return value;
    throw damaged(`has an invalid ${name} for ${quote(path)}`);
  };
  const paxTime = records.get("mtime");
  const [mtime, mtimeNanoseconds] = paxTime ? parsePaxTime(paxTime) : [numeric(block, 136, 12), 0];
  if (!Number.isSafeInteger(mtime)) throw damaged(`has an invalid mtime for ${quote(path)}`);
  if (path.includes("\0") || linkTarget.includes("\0")) {
    throw damaged(`has a NUL character in the name or target of ${quote(path)}`);
  }
  let xattrs: Records | undefined;
  for (const [key, value] of records) {
    if (!key.startsWith(PAX_XATTR)) continue;
    if (key.includes("\0")) throw damaged(`has an invalid attribute name for ${quote(path)}`);
    xattrs = (xattrs ?? new Map()).set(key.slice(PAX_XATTR.length), value);
  }
  // Old archives mark a directory only by a trailing slash.
  const type = flag === "\0" && path.endsWith("/") ? "directory" : flagged;
  const isDevice = type === "character" || type === "block";
  return {
    type,
    path,
    mode: integer("mode", 100, 8, MAX_ID) & 0o7777,
    uid: integer("uid", 108, 8, MAX_ID),
    gid: integer("gid", 116, 8, MAX_ID),
    size: type === "file" ? integer("size", 124, 12, Number.MAX_SAFE_INTEGER) : 0,
    mtime,
    mtimeNanoseconds,
    linkTarget,
    major: isDevice ? integer("devmajor", 329, 8, 0xfff) : 0,
    minor: isDevice ? integer("devminor", 337, 8, 0xfffff) : 0,
    xattrs,
  };
}

/**
 * Reads ustar, PAX and GNU archives. The tar libraries on npm decode PAX records as UTF-8, which
 * corrupts binary extended attributes such as `security.capability`.
 *
 * The source may reuse a chunk's memory as soon as the next chunk is requested.
 */
export class TarReader {
  readonly #source: AsyncIterator<Buffer>;
  #chunk: Buffer = EMPTY;
  #contentLeft = 0;
  #padding = 0;
  #path: ByteString = "";

  constructor(source: AsyncIterable<Buffer>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  /** Advances to the next entry. At the end, consumes the rest of the source and returns undefined. */
  async next(): Promise<TarHeader | undefined> {
    while (this.#contentLeft > 0) await this.read();
    // Some writers omit the last padding and the end marker.
    await this.#take(this.#padding);
    const records: Records = new Map();
    for (let extensionBytes = 0; ;) {
      const block = await this.#take(BLOCK);
      if (block.length === 0 || block.equals(ZERO_BLOCK)) {
        if (records.size > 0) throw damaged("is truncated after an extended header");
        while (await this.#fill());
        return undefined;
      }
      if (block.length < BLOCK) throw damaged("is truncated inside a header");
      if (checksumOf(block) !== numeric(block, 148, 8)) throw damaged("has a damaged header");
      const flag = String.fromCharCode(block[156]!);
      if (!"xgLK".includes(flag)) return this.#begin(decode(block, records));

      const size = numeric(block, 124, 12);
      extensionBytes += BLOCK + size;
      if (!(size >= 0 && extensionBytes <= MAX_EXTENSION_BYTES)) {
        throw damaged("has an extended header of more than 1 MiB");
      }
      const data = await this.#take(size + paddingOf(size));
      if (data.length < size) throw damaged("is truncated inside a header");
      // Global records (g) are ignored, as Docker and containerd ignore them.
      if (flag === "x") parsePax(data.toString("latin1", 0, size), records);
      else if (flag !== "g") records.set(flag === "L" ? "path" : "linkpath", text(data, 0, size));
    }
  }

  /** Returns the next piece of the entry's content, valid until the next call, or undefined. */
  async read(): Promise<Buffer | undefined> {
    if (this.#contentLeft === 0) return undefined;
    while (this.#chunk.length === 0) {
      if (!(await this.#fill())) throw damaged(`is truncated inside ${quote(this.#path)}`);
    }
    const piece = this.#consume(this.#contentLeft);
    this.#contentLeft -= piece.length;
    return piece;
  }

  /** Releases the source. */
  async close(): Promise<void> {
    await this.#source.return?.();
  }

  #begin(header: TarHeader): TarHeader {
    this.#contentLeft = header.size;
    this.#padding = paddingOf(header.size);
    this.#path = header.path;
    return header;
  }

  async #fill(): Promise<boolean> {
    const { done, value } = await this.#source.next();
    this.#chunk = done ? EMPTY : value;
    return !done;
  }

  #consume(max: number): Buffer {
    const piece = this.#chunk.subarray(0, max);
    this.#chunk = this.#chunk.subarray(piece.length);
    return piece;
  }

  /** Returns `length` bytes, or fewer at the end of the source. */
  async #take(length: number): Promise<Buffer> {
    if (this.#chunk.length >= length) return this.#consume(length);
    const joined = Buffer.allocUnsafe(length);
    let filled = 0;
    do filled += this.#consume(length - filled).copy(joined, filled);
    while (filled < length && (await this.#fill()));
    return joined.subarray(0, filled);
  }
}
