import { fdatasyncSync, statfsSync } from "node:fs";
import { noSpace } from "../../system/failures.js";
import { writeAllSync } from "../../system/files.js";

const CHECK_INTERVAL_BYTES = 4 * 1024 * 1024;

/**
 * Jobs flush after this many bytes. Gigabytes of unwritten data would stall the `fsync` calls of
 * other programs on the same file system for seconds.
 */
export const FLUSH_INTERVAL_BYTES: number = 64 * 1024 * 1024;

/** The file system that a job writes to. */
export interface Disk {
  readonly directory: string;
  readonly minFreeBytes: number;
}

/** Stops a job before it fills the disk, which would harm the other programs that use it. */
export class DiskGuard {
  readonly #disk: Disk;
  #unchecked = 0;
  #unflushed = 0;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Throws `no-space` unless this many bytes fit. */
  require(bytes: number): void {
    if (this.#disk.minFreeBytes === 0) return;
    const { bavail, blocks, bsize } = statfsSync(this.#disk.directory);
    const reserve = Math.min(this.#disk.minFreeBytes, Math.floor((blocks * bsize) / 20));
    // Some file systems report no size at all.
    if (blocks > 0 && bavail * bsize - bytes < reserve) {
      throw noSpace(`${bavail * bsize} bytes are free, and ${reserve} must stay free`);
    }
  }

  /** Counts bytes that are about to be written, and checks the free space now and then. */
  count(bytes: number): void {
    this.#unchecked += bytes;
    if (this.#unchecked < CHECK_INTERVAL_BYTES) return;
    this.#unchecked = 0;
    this.require(bytes);
  }

  /** Appends to a file and flushes it now and then. */
  write(fd: number, chunk: Uint8Array): void {
    this.count(chunk.length);
    writeAllSync(fd, chunk);
    this.#unflushed += chunk.length;
    if (this.#unflushed < FLUSH_INTERVAL_BYTES) return;
    this.#unflushed = 0;
    fdatasyncSync(fd);
  }
}
