import { relative, resolve } from "node:path";
import type { Writable } from "node:stream";
import { anySignal } from "@flotilla/internal";
import { isWithin, NOT_DATA, whileInUse } from "../../data/index.js";
import { tracksWrites } from "../../volumes/index.js";
import { errorText, type Job } from "../context.js";
import type { Item } from "../items.js";
import { excludesTag } from "../layers.js";
import { isNetworkMount } from "../location.js";
import type { Restic } from "../restic/restic.js";
import type { Tags } from "../restic/snapshots.js";
import {
  escapePattern,
  type Saved,
  type SaveOptions,
  savePath,
  saveStream,
} from "../restic/transfer.js";
import { DUMP_FILE, writeDump } from "./dump.js";
import { mountsTag } from "./host-paths.js";
import { hostPathOf, livePathOf } from "./item-files.js";
import { parentsTag } from "./parent-directories.js";
import type { ItemOutcome, Method, SaverParts, SaveTask } from "./save-task.js";

type Overrides = Partial<Pick<SaveOptions, "signal" | "parent" | "isUrgent">>;

/** Uploads the items of one task to the repository, and records the outcome of each. It pauses no unit. */
export class Uploader {
  /** By the items' keys. */
  readonly outcomes: Map<string, ItemOutcome> = new Map();
  readonly #machine: SaverParts;
  readonly #restic: Restic;
  readonly #task: SaveTask;
  readonly #job: Job;

  constructor(machine: SaverParts, restic: Restic, task: SaveTask, job: Job) {
    this.#machine = machine;
    this.#restic = restic;
    this.#task = task;
    this.#job = job;
  }

  /** Runs `work`. If it fails, its error becomes the outcome of those items that have none yet. */
  async attempt(items: readonly Item[], work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#job.signal.throwIfAborted();
      for (const { key } of items) {
        if (!this.outcomes.has(key)) this.outcomes.set(key, { key, error: errorText(error) });
      }
    }
  }

  /** Uploads a draft of each item, unless the task has one. Returns their IDs by the items' keys. */
  async uploadDrafts(items: readonly Item[]): Promise<Map<string, string>> {
    const drafts = new Map<string, string>();
    for (const item of items) {
      let draft = this.#task.drafts?.snapshots[item.key];
      if (draft === undefined) {
        const path = await livePathOf(this.#machine, item);
        const saved = await this.#upload(item, path, { ...this.#task.tags, item: "draft" });
        draft = saved.snapshot;
      }
      drafts.set(item.key, draft);
    }
    return drafts;
  }

  /** Uploads an item's live files, or else their `localCopy`. */
  async uploadFiles(
    item: Item,
    method: Method,
    { localCopy, ...overrides }: Overrides & { readonly localCopy?: string } = {},
  ): Promise<void> {
    const livePath = await livePathOf(this.#machine, item);
    let tags = this.#tagsOf(item, method);
    const hostPath = hostPathOf(item);
    if (hostPath) {
      tags = { ...tags, mounts: await mountsTag(livePath), parents: await parentsTag(hostPath) };
    }
    const saved = await this.#upload(item, localCopy ?? livePath, tags, overrides);

    // The files may have been deleted or replaced while they were read.
    const stillExists = await livePathOf(this.#machine, item).then(Boolean, () => false);
    await this.#record(
      item,
      method,
      stillExists ? saved : { ...saved, incomplete: "it was moved" },
    );
  }

  /** Uploads an item from its `path` in a btrfs snapshot. */
  async uploadSnapshot(item: Item, path: string): Promise<void> {
    const saved = await this.#upload(item, path, this.#tagsOf(item, "snapshot"));
    await this.#record(item, "snapshot", saved);
  }

  /** Runs an item's dump command in its container, and uploads the output. */
  async uploadDump(item: Item): Promise<void> {
    const { supervisor, directory } = this.#machine;
    const ended = new AbortController();
    const signal = anySignal([this.#job.signal, ended.signal]);
    const write = (input: Writable): Promise<void> =>
      writeDump(supervisor, item.dump!, { pipes: directory.commands, signal }, input);

    const options = { ...this.#job, label: item.name, tags: this.#tagsOf(item, "dump") };
    const upload = saveStream(this.#restic, DUMP_FILE, write, options);
    const saved = await upload.finally(() => ended.abort());
    await this.#record(item, "dump", saved);
  }

  /** Marks an item's upload as incomplete, if it has one, so that it is never restored. */
  async invalidate(item: Item, reason: string): Promise<void> {
    const outcome = this.outcomes.get(item.key);
    if (outcome === undefined || "error" in outcome) return;
    this.outcomes.set(item.key, { ...outcome, incomplete: reason });
    await this.#uploadRejection(item, outcome.snapshot);
  }

  /** Lists what is in `path` but no part of the item: other items, the daemon's files and the repository. */
  excludedPaths(item: Item, path: string): string[] {
    return [resolve(this.#machine.directory.path), this.#restic.location]
      .filter((own) => own !== path && isWithin(own, path))
      .map((own) => relative(path, own))
      .concat(item.excluded ?? []);
  }

  async #upload(item: Item, path: string, tags: Tags, overrides: Overrides = {}): Promise<Saved> {
    const excluded = this.excludedPaths(item, path).map(escapePattern);
    const isRestoredInPlace = item.type === "path" || item.path || item.owner;
    if (isRestoredInPlace) excluded.push(...NOT_DATA);
    const parent = this.#task.parents[item.key];
    const options = { ...this.#job, label: item.name, tags, parent, excluded, ...overrides };

    // With a parent, restic skips the files whose times are unchanged. Not every file system updates them.
    if (!(await tracksWrites(path))) {
      return savePath(this.#restic, path, { ...options, parent: undefined });
    }
    const save = (): Promise<Saved> => savePath(this.#restic, path, options);
    const isInUse = tags.item === "draft" || tags.method === "live";
    return isInUse ? whileInUse(path, options.signal, save) : save();
  }

  #tagsOf({ key, type, name, project, excluded }: Item, method: Method): Tags {
    return {
      ...this.#task.tags,
      item: key,
      [type]: name,
      method,
      format: "2",
      ...(project && { project }),
      ...(excluded && { excludes: excludesTag(excluded) }),
    };
  }

  async #record(item: Item, method: Method, saved: Saved): Promise<void> {
    const { key, name } = item;
    const isRemote = await isNetworkMount(this.#restic.location);
    this.outcomes.set(key, { key, ...saved, ...(isRemote && { isRemote }) });

    if (saved.incomplete !== undefined) return this.#uploadRejection(item, saved.snapshot);
    void this.#job.report({ type: "status", text: `saved ${name} (${method})` });
  }

  /**
   * Notes in the repository itself that a snapshot lacks files. The cluster's state may be saved already,
   * and an append-only repository cannot delete the snapshot.
   */
  async #uploadRejection(item: Item, snapshot: string): Promise<void> {
    const tags = { ...this.#task.tags, item: "draft", rejects: snapshot };
    const write = async (input: Writable): Promise<void> => {
      input.write(snapshot);
    };
    await saveStream(this.#restic, "rejected", write, { ...this.#job, label: item.name, tags });
  }
}
