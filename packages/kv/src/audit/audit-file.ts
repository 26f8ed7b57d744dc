import { Buffer } from "node:buffer";
import { closeSync, fstatSync, openSync, renameSync, rmSync, writeSync } from "node:fs";
import { messageOf } from "@flotilla/internal";
import { KvError } from "@flotilla/kv-client";
import type { AuditEntry, AuditFileOptions } from "./types.js";

/**
 * Appends audit entries to a JSON Lines file. Entries are written in one batch at the end of each
 * event loop turn, so no backlog builds up and a killed process loses at most one turn. Entries
 * that cannot be written are counted, and the next successful write records the count.
 */
export class AuditFile {
  readonly #options: Required<AuditFileOptions>;
  #descriptor: number;
  #bytes: number;
  #lines: string[] = [];
  #lost = 0;

  /** Throws KvError `unavailable` if the file cannot be opened for writing. */
  constructor(options: AuditFileOptions) {
    this.#options = { maxBytes: 64 * 1024 * 1024, keep: 4, ...options };
    try {
      this.#descriptor = openSync(options.file, "a", 0o600);
      this.#bytes = fstatSync(this.#descriptor).size;
    } catch (cause) {
      const why = messageOf(cause);
      throw new KvError("unavailable", `cannot write the audit log: ${why}`, { cause });
    }
  }

  write(entry: AuditEntry): void {
    if (this.#lines.length === 0) setImmediate(() => this.#flush());
    this.#lines.push(`${JSON.stringify(entry)}\n`);
  }

  close(): void {
    this.#flush();
    closeSync(this.#descriptor);
  }

  #flush(): void {
    const lines = this.#lines;
    if (lines.length === 0) return;
    this.#lines = [];
    const lossLines = this.#lost === 0 ? [] : [`${JSON.stringify({ lost: this.#lost })}\n`];
    const bytes = Buffer.from([...lossLines, ...lines].join(""));
    try {
      if (this.#bytes > 0 && this.#bytes + bytes.length > this.#options.maxBytes) this.#rotate();
      for (let at = 0; at < bytes.length;) {
        at += writeSync(this.#descriptor, bytes, at);
      }
      this.#bytes += bytes.length;
      this.#lost = 0;
    } catch {
      this.#lost += lines.length;
    }
  }

  #rotate(): void {
    const { file, keep } = this.#options;
    // Do the steps that may fail first, so that a failed rotation deletes no old file.
    const next = openSync(`${file}.next`, "a", 0o600);
    try {
      moveIfThere(file, `${file}.0`);
      rmSync(`${file}.${keep}`, { force: true });
      for (let n = keep - 1; n >= 0; n--) moveIfThere(`${file}.${n}`, `${file}.${n + 1}`);
      renameSync(`${file}.next`, file);
    } catch (error) {
      closeSync(next);
      throw error;
    }
    closeSync(this.#descriptor);
    this.#descriptor = next;
    this.#bytes = 0;
  }
}

function moveIfThere(from: string, to: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}
