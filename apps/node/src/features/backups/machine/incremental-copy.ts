import { mkdir, statfs } from "node:fs/promises";
import { harmless } from "@flotilla/client/internal";
import type { LostAttribute } from "@flotilla/internal/tree-copy";
import { type Copy, erase } from "../../data/index.js";
import { LiveCopy } from "../../volumes/index.js";
import { errorText, type Job } from "../context.js";
import type { Item } from "../items.js";
import type { Saved } from "../restic/transfer.js";
import type { Skeletons } from "./skeletons.js";
import type { Uploader } from "./uploader.js";

/** The places and the means of an {@link IncrementalCopy}. */
export interface IncrementalOptions extends Job {
  readonly item: Item;
  /** The real path of the item's files. */
  readonly source: string;
  /** A temporary path on the skeletons' file system. */
  readonly target: string;
  /** As for `LiveCopy`. */
  readonly excluded: readonly string[];
  /** The space that the copied files may take. */
  readonly roomBytes: number;
  readonly skeletons: Skeletons;
  readonly uploader: Pick<Uploader, "hasSnapshot" | "uploadDraft" | "uploadFiles">;
  /** Receives the reason if the upload will lack an extended attribute that was set just before the pause. */
  onLoss(reason: string): void;
}

/** The reason for which an item gets no local copy. */
export const NO_ROOM = "flotillad's data directory has too little free space";
/** restic lists all earlier files for each portion. */
const PORTIONS_MAX = 200;

/** Says why a local copy cannot stand for its files. */
export function describeLoss({ path, name }: LostAttribute): string {
  const file = JSON.stringify(path || ".");
  return `flotillad's data directory cannot store the extended attribute ${JSON.stringify(name)} of ${file}`;
}

/**
 * Copies only the files that have changed since an item's last backup, and uploads them after the pause.
 *
 * restic needs a whole tree that stays as it was at the pause. So the last backup's local copy is kept as a
 * *skeleton*, whose files are placeholders without content. restic never opens one: it has the inode, size and
 * mtime that the parent snapshot knows. Each snapshot is thus an ordinary, complete one.
 */
export class IncrementalCopy implements Copy {
  readonly #options: IncrementalOptions;
  #live: LiveCopy | undefined;
  /** The snapshot that has the content of the placeholders. */
  #parent: string | undefined;

  constructor(options: IncrementalOptions) {
    this.#options = options;
  }

  async catchUp(): Promise<void> {
    if (this.#live === undefined) await this.#makeChangesFit();
    await this.#live!.catchUp();
    await this.#checkAttributes();
  }

  copyLast(): Promise<void> {
    return this.#live!.copyLast();
  }

  async finish(): Promise<void> {
    const lost = await this.#live!.findLostAttribute();
    if (lost !== undefined) this.#options.onLoss(describeLoss(lost));
    await this.#upload({ isDraft: false });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#live?.[Symbol.asyncDispose]();
    await erase(this.#options.target, new AbortController().signal);
  }

  /** Uploads portions of the changes as drafts, until the rest fits on the disk. Throws if it never will. */
  async #makeChangesFit(): Promise<void> {
    const { roomBytes, target } = this.#options;
    let earlierBytes = Infinity;
    for (let portionsLeft = PORTIONS_MAX; ; portionsLeft--) {
      const live = await this.#begin();
      const { inodes, bytes, leastBytes } = await live.measure();
      if (!(await hasInodes(target, inodes))) throw new Error(NO_ROOM);
      if (bytes <= Math.max(0, roomBytes)) return;

      // Writers may change files as fast as they are uploaded.
      const isGaining = bytes < earlierBytes;
      if (!isGaining || leastBytes > roomBytes || bytes > portionsLeft * roomBytes)
        throw new Error(NO_ROOM);
      earlierBytes = bytes;

      await live.copyPortion(roomBytes);
      await this.#checkAttributes();
      await this.#upload({ isDraft: true });
      await this[Symbol.asyncDispose]();
    }
  }

  /** Throws if the copy lacks an extended attribute, while there is time to save the item in another way. */
  async #checkAttributes(): Promise<void> {
    const lost = await this.#live!.findLostAttribute();
    if (lost !== undefined) throw new Error(describeLoss(lost));
  }

  /** Starts a copy on the item's skeleton, or on an empty one if the repository lacks its content. */
  async #begin(): Promise<LiveCopy> {
    const { item, source, target, excluded, skeletons, uploader, signal } = this.#options;
    const label = await skeletons.read(item.key);
    const isUsable = label?.source === source && (await uploader.hasSnapshot(item, label.snapshot));
    this.#parent = isUsable ? label.snapshot : undefined;
    if (!isUsable) await skeletons.reset(item.key, signal);

    await mkdir(target);
    const skeleton = skeletons.directoryOf(item.key);
    this.#live = new LiveCopy(source, target, excluded, signal, { skeleton });
    return this.#live;
  }

  /** Assembles the copy, uploads it, and keeps it as the skeleton. */
  async #upload({ isDraft }: { readonly isDraft: boolean }): Promise<void> {
    const { item, target, skeletons, uploader, signal } = this.#options;
    const parent = this.#parent;
    await skeletons.unlabel(item.key);
    const placeholders = await this.#live!.finish();

    const options = { localCopy: target, parent, placeholders, signal };
    let saved: Saved;
    try {
      saved = await (isDraft
        ? uploader.uploadDraft(item, options)
        : uploader.uploadFiles(item, "freeze", options));
    } catch (error) {
      // An outage of the repository must not make the next attempt copy everything.
      if (parent !== undefined && !signal.aborted) await this.#keep(parent);
      throw error;
    }
    if (saved.incomplete === undefined) await this.#keep(saved.snapshot);
  }

  /** A failure here costs only time, so it is a warning. */
  async #keep(snapshot: string): Promise<void> {
    const { item, source, skeletons, report } = this.#options;
    try {
      await this.#live!.keep(snapshot !== this.#parent);
      await skeletons.label(item.key, { source, snapshot, usedAt: Date.now() });
    } catch (error) {
      const text = `the next backup of ${item.name} copies all of its files: ${errorText(error)}`;
      await report({ type: "warning", text: harmless(text) });
    }
  }
}

/** Tells whether a file system can spare inodes. btrfs has no fixed number, and reports none. */
async function hasInodes(path: string, count: number): Promise<boolean> {
  const { files, ffree } = await statfs(path);
  return !files || count <= ffree / 2;
}
