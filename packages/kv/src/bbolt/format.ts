import { Buffer } from "node:buffer";
import { KvError } from "@flotilla/kv-client";

/**
 * The file format of bbolt, etcd's storage: pages of one size, numbered from 0, all numbers
 * little-endian.
 *
 * - page header: its own number (u64), kind (u16), number of elements (u16), pages that follow and
 *   belong to it (u32)
 * - meta (pages 0 and 1; the one with the greater transaction counts): see {@link Meta}
 * - leaf element: kind (u32), offset of the key from the element itself, length of key and of value
 *   (u32 each); keys and values follow the elements
 * - branch element: offset of the key from the element, its length (u32 each), page (u64)
 * - a bucket is an element whose value is: root page (u64), sequence (u64); with root 0 its only page
 *   follows right there
 *
 * Source: bbolt's `page.go`, `db.go` and `bucket.go`.
 */
export const PAGE_KIND = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
export const PAGE_HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_ELEMENT = 1;
export const BUCKET_HEADER_BYTES = 16;

/** The page size for writing. The reader accepts any power of two. */
export const PAGE_BYTES = 4096;
export const PAGE_BYTES_MIN = 512;
export const PAGE_BYTES_MAX = 65_536;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const SUMMED_BYTES = 56;
const META_BYTES = SUMMED_BYTES + 8;

/** The contents of a meta page. */
export interface Meta {
  readonly pageBytes: number;
  /** Page ID of the root bucket. */
  readonly root: number;
  readonly freelist: number;
  /** Number of pages in the file (the high-water mark). */
  readonly pages: number;
  readonly transaction: number;
}

/** Encodes a meta page's contents with its checksum (64-bit FNV-1a). */
export function encodeMeta(meta: Meta): Buffer {
  const bytes = Buffer.alloc(META_BYTES);
  bytes.writeUInt32LE(MAGIC, 0);
  bytes.writeUInt32LE(VERSION, 4);
  bytes.writeUInt32LE(meta.pageBytes, 8);
  bytes.writeBigUInt64LE(BigInt(meta.root), 16);
  bytes.writeBigUInt64LE(BigInt(meta.freelist), 32);
  bytes.writeBigUInt64LE(BigInt(meta.pages), 40);
  bytes.writeBigUInt64LE(BigInt(meta.transaction), 48);
  bytes.writeBigUInt64LE(fnv1a64(bytes.subarray(0, SUMMED_BYTES)), SUMMED_BYTES);
  return bytes;
}

/** Returns null if the page is not a valid meta page. */
export function decodeMeta(page: Buffer): Meta | null {
  const bytes = page.subarray(PAGE_HEADER_BYTES);
  if (bytes.length < META_BYTES) return null;
  if (bytes.readUInt32LE(0) !== MAGIC || bytes.readUInt32LE(4) !== VERSION) return null;
  const sum = fnv1a64(bytes.subarray(0, SUMMED_BYTES));
  if (bytes.readBigUInt64LE(SUMMED_BYTES) !== sum) return null;
  return {
    pageBytes: bytes.readUInt32LE(8),
    root: Number(bytes.readBigUInt64LE(16)),
    freelist: Number(bytes.readBigUInt64LE(32)),
    pages: Number(bytes.readBigUInt64LE(40)),
    transaction: Number(bytes.readBigUInt64LE(48)),
  };
}

function fnv1a64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

/** Writes a page's header at the start of `page`. */
export function writePageHeader(
  page: Buffer,
  header: {
    readonly id: number;
    readonly kind: number;
    readonly count: number;
    readonly overflow: number;
  },
): void {
  page.writeBigUInt64LE(BigInt(header.id), 0);
  page.writeUInt16LE(header.kind, 8);
  page.writeUInt16LE(header.count, 10);
  page.writeUInt32LE(header.overflow, 12);
}

/** An error that says where a file is damaged. */
export function damaged(path: string, offset: number, what: string): KvError {
  return new KvError("corrupt", `${path}: offset ${offset}: ${what}`);
}
