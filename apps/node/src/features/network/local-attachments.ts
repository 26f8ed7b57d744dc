import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFileSync } from "@flotilla/internal/node";
import * as v from "valibot";
import type { Records } from "../../state/records.js";
import type { Attachment } from "./attachments.js";
import { NETWORK_KINDS } from "./records.js";

type AttachmentRecord = Records["attachment"];

const Saved = v.object({
  attachments: v.array(v.tuple([v.string(), NETWORK_KINDS.attachment.schema])),
  lastAddress: v.optional(v.string()),
});

/**
 * This machine's attachments, by unit. They are kept in a file, so that containers restart while the
 * store is down and the next daemon adopts them. The file is not synced: a reboot ends them all anyway.
 */
export class LocalAttachments {
  /** The address that was assigned last. */
  lastAddress: string | undefined;
  readonly #file: string;
  /** The entries of `on()`, which is called at each change of any of them. */
  readonly #located = new WeakMap<AttachmentRecord, Attachment>();
  #all = new Map<string, AttachmentRecord>();
  #isSaved = true;

  constructor(directory: string) {
    this.#file = join(directory, "attachments.json");
  }

  get all(): ReadonlyMap<string, AttachmentRecord> {
    return this.#all;
  }

  /** Returns the attachments in the form of the view's. `machine` is this machine's ID. */
  on(machine: string): Attachment[] {
    return [...this.#all].map(([unit, record]) =>
      this.#located.getOrInsertComputed(record, () => ({ ...record, unit, machine })),
    );
  }

  /** Loads the attachments that still exist. If the file is missing or damaged, `fallback` replaces it. */
  load(
    fallback: Iterable<[string, AttachmentRecord]>,
    exists: (record: AttachmentRecord) => boolean,
  ): void {
    let saved: v.InferOutput<typeof Saved>;
    try {
      saved = v.parse(Saved, JSON.parse(readFileSync(this.#file, "utf8")));
    } catch {
      saved = { attachments: [...fallback] };
    }
    this.#all = new Map(saved.attachments.filter(([, record]) => exists(record)));
    this.lastAddress = saved.lastAddress;
  }

  /** Undefined deletes. The file has the change after the next {@link save}. */
  set(unit: string, record: AttachmentRecord | undefined): void {
    if (record === undefined) this.#all.delete(unit);
    else this.#all.set(unit, record);
    this.#isSaved = false;
  }

  /** Writes the file if anything has changed. Containers that start together share one write. */
  save(): void {
    if (this.#isSaved) return;
    const saved = { attachments: [...this.#all], lastAddress: this.lastAddress };
    try {
      replaceFileSync(this.#file, JSON.stringify(saved), { mode: 0o666, isDurable: false });
      this.#isSaved = true;
    } catch (error) {
      // An outdated file would make the next daemon disconnect the containers that it lacks.
      rmSync(this.#file, { force: true });
      throw error;
    }
  }
}
