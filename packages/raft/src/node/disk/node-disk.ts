import * as fs from "node:fs";
import { createServer } from "node:net";
import { dirname, resolve } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { type Disk, type DiskFile, errorCode } from "./disk.js";

const FLAGS = { existing: "r+", create: "wx+", read: "r" } as const;

/**
 * The real file system. Files are opened without O_DSYNC: one fdatasync a batch is cheaper.
 *
 * @example
 * ```ts
 * const snapshots = await SnapshotStore.open(new NodeDisk(), "/var/lib/counter/snapshots", "counters");
 * ```
 */
export class NodeDisk implements Disk {
  async makeDirectory(path: string): Promise<void> {
    const first = await makeDirectories(path);
    if (first === undefined) return;
    // Each new directory is durable only once its parent is synced.
    for (let made = resolve(path); made.length >= first.length; made = dirname(made)) {
      await this.syncDirectory(dirname(made));
    }
  }

  async list(path: string): Promise<string[]> {
    return await fs.promises.readdir(path);
  }

  open(path: string, mode: "existing" | "create" | "read"): Promise<DiskFile> {
    return new Promise((resolve, reject) => {
      fs.open(path, FLAGS[mode], 0o600, (error, fd) => {
        if (error) reject(error);
        else resolve(new NodeFile(fd));
      });
    });
  }

  readNow(path: string, into: Uint8Array, position: number): number {
    const fd = fs.openSync(path, "r");
    try {
      return readNow(fd, into, position);
    } finally {
      fs.closeSync(fd);
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await fs.promises.rename(from, to);
  }

  async remove(path: string): Promise<void> {
    try {
      await fs.promises.unlink(path);
    } catch (error) {
      if (errorCode(error) !== "ENOENT") throw error;
    }
  }

  async removeDirectory(path: string): Promise<void> {
    try {
      await fs.promises.rmdir(path);
    } catch (error) {
      if (errorCode(error) !== "ENOENT") throw error;
    }
  }

  async lock(path: string): Promise<() => Promise<void>> {
    return process.platform === "linux" ? await lockName(path) : async () => {};
  }

  async syncDirectory(path: string): Promise<void> {
    const directory = await fs.promises.open(path, "r");
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  }
}

/**
 * Locks a directory by binding a Linux abstract socket. Unlike a lock file, the kernel releases it
 * when the process exits, even on SIGKILL. The lock covers only one network namespace.
 */
async function lockName(path: string): Promise<() => Promise<void>> {
  const { dev, ino } = await fs.promises.stat(path, { bigint: true });
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    // Without `exclusive`, node:cluster workers would share the socket.
    server.listen({ path: `\0flotilla-raft-${dev}-${ino}`, exclusive: true }, resolve);
  });
  server.unref();
  return () => new Promise((resolve) => server.close(() => resolve()));
}

function readNow(fd: number, into: Uint8Array, position: number): number {
  let done = 0;
  while (done < into.length) {
    const got = fs.readSync(fd, into, done, into.length - done, position + done);
    if (got === 0) break;
    done += got;
  }
  return done;
}

/** Uses raw descriptors and callbacks to keep FileHandle's overhead off the log's hot path. */
class NodeFile implements DiskFile {
  readonly #fd: number;
  #closed = false;

  constructor(fd: number) {
    this.#fd = fd;
  }

  writeNow(bytes: Uint8Array, position: number): number {
    return fs.writeSync(this.#fd, bytes, 0, bytes.length, position);
  }

  write(bytes: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.write(this.#fd, bytes, 0, bytes.length, position, (error, written) => {
        if (error) reject(error);
        else resolve(written);
      });
    });
  }

  readNow(into: Uint8Array, position: number): number {
    return readNow(this.#fd, into, position);
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.read(this.#fd, into, 0, into.length, position, (error, got) => {
        if (error) reject(error);
        else resolve(got);
      });
    });
  }

  size(): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.fstat(this.#fd, (error, stats) => (error ? reject(error) : resolve(stats.size)));
    });
  }

  truncate(length: number): Promise<void> {
    return this.#call((done) => fs.ftruncate(this.#fd, length, done));
  }

  sync(): Promise<void> {
    return this.#call((done) => fs.fdatasync(this.#fd, done));
  }

  syncNow(): void {
    fs.fdatasyncSync(this.#fd);
  }

  async close(): Promise<void> {
    // A second close could hit a descriptor that has since been reused.
    if (this.#closed) return;
    this.#closed = true;
    await this.#call((done) => fs.close(this.#fd, done));
  }

  #call(work: (done: (error: Error | null | undefined) => void) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      work((error) => (error ? reject(error) : resolve()));
    });
  }
}
