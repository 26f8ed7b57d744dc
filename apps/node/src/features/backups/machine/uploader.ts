import { join, relative, resolve } from "node:path";
import type { Writable } from "node:stream";
import { isWithin } from "@flotilla/internal";
import { FileSystems } from "@flotilla/internal/tree-copy";
import { NOT_DATA, whileInUse } from "../../data/index.js";
import { errorText, type Job } from "../context.js";
import type { Item } from "../items.js";
import { excludesTag } from "../layers.js";
import { isNetworkMount } from "../location.js";
import { pathsTag } from "../lost-mounts.js";
import { OUTDATED } from "../outdated.js";
import type { Restic } from "../restic/restic.js";
import { confirmationLineage, listSnapshots, type Tags } from "../restic/snapshots.js";
import {
  escapePattern,
  type Saved,
  type SaveOptions,
  saveNote,
  savePath,
  saveStream,
} from "../restic/transfer.js";
import { isAmong, judge } from "../restic/verdicts.js";
import { DUMP_FILE, writeDump } from "./dump.js";
import { listMountPoints, mountsTag } from "./host-paths.js";
import { hostPathOf, livePathOf } from "./item-files.js";
import { parentsTag } from "./parent-directories.js";
import type { ItemOutcome, Method, SaverParts, SaveTask } from "./save-task.js";

type Overrides = Partial<Pick<SaveOptions, "signal" | "parent" | "isUrgent" | "placeholders">> & {
  /** A copy of the item's files, which is read in their place. */
  readonly localCopy?: string;
};

/** Data that an upload lacks, or may lack. */
interface Problem {
  readonly text: string;
  /** The snapshot's tag. */
  readonly partial: "yes" | "unknown" | "changed" | "covered" | "attributes" | "outdated";
}

/** Uploads the items of one task to the repository, and records the outcome of each. It pauses no unit. */
export class Uploader {
  /** By the items' keys. */
  readonly outcomes: Map<string, ItemOutcome> = new Map();
  /** Why a successful upload still lacks data, by the item's key. */
  readonly problems: Map<string, Problem> = new Map();
  readonly #machine: SaverParts;
  readonly #restic: Restic;
  readonly #task: SaveTask;
  readonly #job: Job;
  /** The keys of the items whose snapshots need {@link Uploader.confirm}. */
  readonly #provisional = new Set<string>();
  /** The present IDs of snapshots that restic has saved again, by the IDs that skeletons know. */
  readonly #renamed = new Map<string, string>();
  /** The machine's mount points before any file was read. */
  #firstMountPoints: readonly string[] | undefined;

  constructor(machine: SaverParts, restic: Restic, task: SaveTask, job: Job) {
    this.#machine = machine;
    this.#restic = restic;
    this.#task = task;
    this.#job = job;
  }

  /** Notes the machine's mount points. A disk that is mounted later may be missing from the local copies. */
  async noteMountPoints(): Promise<void> {
    this.#firstMountPoints = await listMountPoints();
  }

  /** Returns the result of `work`. If it fails, so does the item. */
  async attempt<T>(item: Item, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      await this.fail(item, error);
      return undefined;
    }
  }

  /** Records an item's first failure. If it has an upload, that is never restored. Rejects if the task is aborted. */
  async fail(item: Item, error: unknown): Promise<void> {
    this.#job.signal.throwIfAborted();
    const { key } = item;
    const outcome = this.outcomes.get(key);
    if (outcome === undefined) this.outcomes.set(key, { key, error: errorText(error) });
    else if ("snapshot" in outcome && outcome.incomplete === undefined) {
      this.outcomes.set(key, { ...outcome, incomplete: errorText(error) });
      await this.#uploadRejection(outcome.snapshot);
    }
  }

  /** Tells whether the repository has a snapshot of an item with all of its files, given its ID or the beginning of that. */
  async hasSnapshot({ key }: Item, id: string): Promise<boolean> {
    if (this.#task.parents[key]?.startsWith(id)) return true;
    const all = await listSnapshots(this.#restic, this.#job.signal);
    const found = judge(all, []).find((one) => one.content === "intact" && isAmong(one, [id]));
    if (found?.original !== undefined) this.#renamed.set(id, found.id);
    return found !== undefined;
  }

  /** Uploads a draft. It is never restored, but the next upload can skip the files that are unchanged. */
  async uploadDraft(item: Item, overrides: Overrides = {}): Promise<Saved> {
    const path = await livePathOf(this.#machine, item);
    return this.#upload(item, path, { ...this.#task.tags, item: "draft" }, overrides);
  }

  /** Uploads an item's files. */
  async uploadFiles(item: Item, method: Method, overrides: Overrides = {}): Promise<Saved> {
    const livePath = await livePathOf(this.#machine, item);
    let tags = this.#tagsOf(item, method);
    const hostPath = hostPathOf(item);
    if (hostPath) {
      const mountTags = await this.#mountTags(item, livePath);
      tags = { ...tags, ...mountTags, parents: await parentsTag(hostPath) };
    }
    // restic tells whether it has read a placeholder only after it has saved the snapshot.
    if (overrides.placeholders) {
      tags = { ...tags, provisional: "yes" };
      this.#provisional.add(item.key);
    }
    const saved = await this.#upload(item, livePath, tags, overrides);

    // The files may have been deleted or replaced while they were read.
    const stillExists = await livePathOf(this.#machine, item).then(Boolean, () => false);
    await this.#record(item, stillExists ? saved : { ...saved, incomplete: "it was moved" });
    return saved;
  }

  /** Uploads an item from its `path` in a btrfs snapshot. */
  async uploadSnapshot(item: Item, path: string): Promise<void> {
    const saved = await this.#upload(item, path, this.#tagsOf(item, "snapshot"));
    await this.#record(item, saved);
  }

  /** Runs an item's dump command in its container, and uploads the output. */
  async uploadDump(item: Item): Promise<void> {
    const { supervisor, directory } = this.#machine;
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#job.signal, ended.signal]);
    const write = (input: Writable): Promise<void> =>
      writeDump(supervisor, item.dump!, { pipes: directory.commands, signal }, input);

    const options = { ...this.#job, label: item.name, tags: this.#tagsOf(item, "dump") };
    const upload = saveStream(this.#restic, DUMP_FILE, write, options);
    const saved = await upload.finally(() => ended.abort());
    await this.#record(item, saved);
  }

  /** Makes the task's good provisional snapshots restorable, with one run of restic. If that fails, so do their items. */
  async confirm(): Promise<void> {
    const good = [...this.outcomes.values()]
      .flatMap((one) => ("snapshot" in one && one.incomplete === undefined ? one : []))
      .filter(({ key }) => this.#provisional.has(key));
    if (good.length === 0) return;

    const confirms = good.map(({ snapshot }) => snapshot).join(" ");
    const lineage = confirmationLineage(this.#task.tags.lineage);
    try {
      await this.#uploadNote("confirmed", { confirms, lineage });
    } catch (error) {
      this.#job.signal.throwIfAborted();
      for (const { key } of good) this.outcomes.set(key, { key, error: errorText(error) });
    }
  }

  /** Lists what is in `path` but no part of the item: other items, the daemon's files and the repository. */
  excludedPaths(item: Item, path: string): string[] {
    return [resolve(this.#machine.directory.path), this.#restic.location]
      .filter((own) => own !== path && isWithin(own, path))
      .map((own) => relative(path, own))
      .concat(item.excluded ?? []);
  }

  /** Lists patterns for the names that are no part of an item. Only a restore in place leaves such files. */
  excludedNames({ type, path, owner }: Item): readonly string[] {
    return type === "path" || path || owner ? NOT_DATA : [];
  }

  async #upload(
    item: Item,
    path: string,
    tags: Tags,
    { localCopy, ...overrides }: Overrides = {},
  ): Promise<Saved> {
    const excluded = [
      ...this.excludedPaths(item, path).map(escapePattern),
      ...this.excludedNames(item).map((name) => `**/${name}`),
    ];
    const common = { ...this.#job, label: item.name, tags, excluded, ...overrides };
    if (localCopy !== undefined) {
      const parent = this.#renamed.get(common.parent ?? "") ?? common.parent;
      return savePath(this.#restic, localCopy, { ...common, parent });
    }

    // Programs of the machine may write to its paths, and no pause stops them.
    const mayVanish = tags.method === "live" || hostPathOf(item) !== undefined;
    const options = { parent: this.#task.parents[item.key], mayVanish, ...common };

    // With a parent, restic skips the files whose times are unchanged. Not every file system updates them.
    const innerPaths = this.excludedPaths(item, path).map((inner) => join(path, inner));
    const fileSystems = await FileSystems.of(path, innerPaths);
    if (fileSystems.untracked.length > 0) {
      return savePath(this.#restic, path, { ...options, parent: undefined });
    }
    const save = (): Promise<Saved> => savePath(this.#restic, path, options);
    const { signal } = options;
    const isInUse = tags.item === "draft" || tags.method === "live";
    if (isInUse) return whileInUse(path, fileSystems, signal, save);

    // Frozen writers keep their mappings, and the next backup must notice their further writes.
    if (tags.method === "freeze") await fileSystems.sync({ signal });
    await fileSystems.reveal({ isPaused: true, signal });
    return save();
  }

  /** Returns the tags that name the disks of a real path. Only those count that were mounted throughout. */
  async #mountTags(item: Item, path: string): Promise<Pick<Tags, "mounts" | "skips">> {
    const present = await listMountPoints();
    const first = this.#firstMountPoints ?? present;
    const steady = present.filter((point) => first.includes(point));
    const mounts = await mountsTag(path, steady);
    const skipped = this.excludedPaths(item, path).map((inner) => join(path, inner));
    return skipped.length === 0 ? { mounts } : { mounts, skips: pathsTag(skipped) };
  }

  #problemOf({ key, isOutdated }: Item): Problem | undefined {
    const outdated = isOutdated ? ({ text: OUTDATED, partial: "outdated" } as const) : undefined;
    return this.problems.get(key) ?? outdated;
  }

  #tagsOf(item: Item, method: Method): Tags {
    const { key, type, name, project, excluded } = item;
    const partial = this.#problemOf(item)?.partial;
    return {
      ...this.#task.tags,
      item: key,
      [type]: name,
      method,
      format: "2",
      ...(partial && { partial }),
      ...(project && { project }),
      ...(excluded && { excludes: excludesTag(excluded) }),
    };
  }

  async #record(item: Item, saved: Saved): Promise<void> {
    const { key, name } = item;
    const isRemote = await isNetworkMount(this.#restic.location);
    const problem = this.#problemOf(item)?.text;
    this.outcomes.set(key, {
      key,
      ...saved,
      ...(problem && { problem }),
      ...(isRemote && { isRemote }),
    });

    if (saved.incomplete !== undefined) return this.#uploadRejection(saved.snapshot);
    void this.#job.report({ type: "status", text: `saved ${name}` });
  }

  /**
   * Notes in the repository itself that a snapshot lacks files. The cluster's state may be saved already,
   * and an append-only repository cannot delete the snapshot.
   */
  #uploadRejection(snapshot: string): Promise<void> {
    return this.#uploadNote("rejected", { rejects: snapshot });
  }

  /** Uploads a draft of which only the tags matter. */
  #uploadNote(name: string, note: Partial<Tags>): Promise<void> {
    return saveNote(this.#restic, name, { ...this.#task.tags, item: "draft", ...note }, this.#job);
  }
}
