import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { basename, dirname, extname, join } from "node:path";

/** Log rotation settings, from etcd's `--log-rotation-config-json`. */
export interface Rotation {
  readonly maxBytes: number;
  /** Rotated files older than this are deleted. 0 means no age limit. */
  readonly maxDays: number;
  /** The number of rotated files to keep. 0 keeps all. */
  readonly maxBackups: number;
}

const DAY_MS = 86_400_000;

/**
 * A log file that is rotated when the next line would make it too large. Rotated files get a
 * timestamp, as in etcd (`etcd-2026-01-31T12-00-00.000.log`). Lines that cannot be written are
 * dropped, and the member keeps running.
 */
export class RotatedFile {
  readonly #file: string;
  readonly #rotation: Rotation;
  readonly #now: () => Date;
  #descriptor: number;
  #bytes: number;

  /** Throws Node's error where the file cannot be written. */
  constructor(file: string, rotation: Rotation, now: () => Date = () => new Date()) {
    this.#file = file;
    this.#rotation = rotation;
    this.#now = now;
    this.#descriptor = openSync(file, "a", 0o600);
    this.#bytes = fstatSync(this.#descriptor).size;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    try {
      if (this.#bytes > 0 && this.#bytes + bytes.length > this.#rotation.maxBytes) this.#rotate();
    } catch {
      // The file keeps growing until rotation succeeds.
    }
    try {
      for (let at = 0; at < bytes.length;) at += writeSync(this.#descriptor, bytes, at);
      this.#bytes += bytes.length;
    } catch {
      // Drop this line, and try again with the next.
    }
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #rotate(): void {
    // The file may have been moved by another process, or by an attempt that failed to open the new
    // file.
    if (existsSync(this.#file)) renameSync(this.#file, this.#nameAt(this.#now()));
    const next = openSync(this.#file, "a", 0o600);
    closeSync(this.#descriptor);
    this.#descriptor = next;
    this.#bytes = 0;
    this.#forget();
  }

  #forget(): void {
    const { maxDays, maxBackups } = this.#rotation;
    const oldest = this.#nameAt(new Date(this.#now().getTime() - maxDays * DAY_MS));
    const folder = dirname(this.#file);
    const [first, last] = this.#around();
    // All rotated names have the same length, and sort by time.
    const length = basename(oldest).length;
    const aside = readdirSync(folder)
      .filter((name) => name.length === length && name.startsWith(first) && name.endsWith(last))
      .map((name) => join(folder, name))
      .sort()
      .reverse();
    const old = aside.filter(
      (path, n) => (maxBackups > 0 && n >= maxBackups) || (maxDays > 0 && path < oldest),
    );
    for (const path of old) rmSync(path, { force: true });
  }

  #nameAt(time: Date): string {
    const [first, last] = this.#around();
    const at = time.toISOString().replaceAll(":", "-").replace("Z", "");
    return join(dirname(this.#file), `${first}${at}${last}`);
  }

  /** Returns the parts of a rotated file's name before and after the timestamp. */
  #around(): readonly [string, string] {
    const extension = extname(this.#file);
    return [`${basename(this.#file, extension)}-`, extension];
  }
}
