import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile, syncPath } from "@flotilla/internal/node";
import { digestOf } from "../oci/digest.js";
import { temporaryPath } from "../system/files.js";
import { createPrivateDirectory, type Layout } from "./layout.js";

/**
 * A durable map, kept in memory. Each entry is a file, so deleting works on a full disk. Callers
 * serialize their writes.
 */
export class Records<T> {
  readonly #directory: string;
  readonly #temporary: string;
  readonly #entries = new Map<string, T>();

  private constructor(directory: string, temporary: string) {
    this.#directory = directory;
    this.#temporary = temporary;
  }

  /** Reads all records of one kind. A damaged file is skipped, so that the rest stays usable. */
  static async open<T>(layout: Layout, kind: string): Promise<Records<T>> {
    const directory = join(layout.records, kind);
    await createPrivateDirectory(directory);
    const records = new Records<T>(directory, layout.temporary);
    for (const name of await readdir(directory)) {
      const record = parseRecord<T>(await readFile(join(directory, name), "utf8"));
      if (record) records.#entries.set(record.key, record.value);
    }
    return records;
  }

  /** All entries. */
  get entries(): ReadonlyMap<string, T> {
    return this.#entries;
  }

  /** Stores an entry. Writes nothing if it is unchanged. */
  async set(key: string, value: T): Promise<void> {
    const json = JSON.stringify({ key, value });
    if (json === JSON.stringify({ key, value: this.#entries.get(key) })) return;
    await replaceFile(this.#path(key), json, { temporary: temporaryPath(this.#temporary) });
    this.#entries.set(key, value);
  }

  /** Deletes entries durably. */
  async delete(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      await rm(this.#path(key), { force: true });
      this.#entries.delete(key);
    }
    if (keys.length > 0) await syncPath(this.#directory);
  }

  #path(key: string): string {
    return join(this.#directory, `${digestOf(key).slice("sha256:".length)}.json`);
  }
}

function parseRecord<T>(json: string): { key: string; value: T } | undefined {
  try {
    const { key, value } = JSON.parse(json);
    return typeof key === "string" && value ? { key, value } : undefined;
  } catch {
    return undefined;
  }
}
