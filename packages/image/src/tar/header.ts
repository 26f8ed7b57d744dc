import type { ByteString } from "../system/bytes.js";
import type { Xattrs } from "../system/syscalls.js";

/** Tar archives consist of blocks of this many bytes. */
export const BLOCK = 512;

/** The prefix of PAX records that hold extended attributes. */
export const PAX_XATTR = "SCHILY.xattr.";

/** The type flag of each kind of entry. */
export const TYPE_FLAGS = {
  file: "0",
  hardlink: "1",
  symlink: "2",
  character: "3",
  block: "4",
  directory: "5",
  fifo: "6",
} as const;

/** The metadata of one entry. */
export interface TarHeader {
  readonly type: keyof typeof TYPE_FLAGS;
  readonly path: ByteString;
  /** Permission bits, with setuid, setgid and sticky. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Length of the content. It is 0 unless the entry is a file. */
  readonly size: number;
  /** Whole seconds since 1970. */
  readonly mtime: number;
  /** Read from PAX records, but never written. */
  readonly mtimeNanoseconds?: number | undefined;
  readonly linkTarget?: ByteString | undefined;
  readonly major?: number | undefined;
  readonly minor?: number | undefined;
  readonly xattrs?: Xattrs | undefined;
}

/** Returns the number of zero bytes that follow content of this size. */
export function paddingOf(size: number): number {
  return (BLOCK - (size % BLOCK)) % BLOCK;
}

/** Sums a header block, counting the checksum field as spaces. */
export function checksumOf(block: Uint8Array): number {
  let sum = 8 * 32;
  for (let i = 0; i < 148; i++) sum += block[i]!;
  for (let i = 156; i < BLOCK; i++) sum += block[i]!;
  return sum;
}
