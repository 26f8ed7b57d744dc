import { readdir } from "node:fs/promises";
import { join, relative, resolve } from "node:path";
import { anySignal, isOneOf } from "@flotilla/internal";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { unitStatus } from "../../../agent/unit-status.js";
import { NodeError } from "../../../errors.js";
import type { Holds, UnitFilter } from "../../data/index.js";
import {
  DataMap,
  databaseFileWriters,
  isBatchOrOneOff,
  isWithin,
  NOT_DATA,
  Pause,
  requireWhole,
  whileInUse,
} from "../../data/index.js";
import { type Snapshot as PoolSnapshot, tracksWrites } from "../../volumes/index.js";
import { type BackupContext, errorText, type Job } from "../context.js";
import { groupsOf } from "../groups.js";
import type { Item } from "../items.js";
import { excludesTag } from "../layers.js";
import { isNetworkMount } from "../location.js";
import type { Restic } from "../restic/restic.js";
import type { BackupTags, Tags } from "../restic/snapshots.js";
import {
  escapePattern,
  type Saved,
  type SaveOptions,
  savePath,
  saveStream,
} from "../restic/transfer.js";
import { DUMP_FILE, writeDump } from "./dump.js";
import { isEmpty, isMissing, mountsTag } from "./host-paths.js";
import { copiesOf, copyOf, filesIn, hostPathOf } from "./item-files.js";
import { LocalCopies } from "./local-copies.js";
import { withPauseLimit } from "./pause-limit.js";
import { awaitReturn, conditionOf } from "./return.js";

/** The group of the btrfs snapshots that backups read. */
export const SNAPSHOT_GROUP = "backup";
const PAUSED = "its data is being backed up";
/** Each restic takes a while to start, so several run at once while a service is stopped. */
const STOPPED_CONCURRENCY = 3;

/** A machine's share of a backup. */
export interface SaveTask {
  readonly tags: BackupTags;
  readonly items: readonly Item[];
  /** The previous snapshots, by the items' keys. */
  readonly parents: Readonly<Record<string, string>>;
  /** The keys of the items whose last backup was not empty. A manager of an earlier release sends none. */
  readonly hadFiles?: readonly string[];
  /** The result of the first pass. A manager of an earlier release asks for none. */
  readonly drafts?: Drafts;
}

/** The result of a first pass, which uploads data while its writers run. */
export interface Drafts {
  /** Saving the items stops their writers, or keeps them from starting. */
  readonly stops: boolean;
  /** The snapshots that the second pass builds on, by the items' keys. */
  readonly snapshots: Readonly<Record<string, string>>;
}

/** The type of the event which tells the manager that the stopped writers serve again. */
export const RESUMED = "resumed";

/**
 * The outcome for one item. `isDeleted` marks the error of a path that no unit mounts, and whose files
 * are gone. Its disk may only be unmounted.
 */
export type ItemOutcome = { readonly key: string; readonly isDeleted?: boolean } & (
  | (Saved & { readonly isRemote?: boolean })
  | { readonly error: string }
);

type Method = Exclude<Item["method"], "none">;
type ByMethod = Readonly<Record<Method, Item[]>>;

/** The parts of a machine that saving depends on. */
export interface SaverParts extends BackupContext {
  readonly holds: Holds;
  readonly supervisor: LocalSupervisor;
}

/** Saves a machine's items, each by its method. The items of one service are from one instant. */
export class Saver {
  readonly #parts: SaverParts;
  readonly #restic: Restic;
  readonly #task: SaveTask;
  readonly #job: Job;
  readonly #outcomes = new Map<string, ItemOutcome>();

  constructor(parts: SaverParts, restic: Restic, task: SaveTask, job: Job) {
    this.#parts = parts;
    this.#restic = restic;
    this.#task = task;
    this.#job = job;
  }

  /** One item's failure does not keep the others from being saved. */
  async run(): Promise<ItemOutcome[]> {
    const present: Item[] = [];
    for (const item of this.#task.items) {
      const { key } = item;
      if (!(await this.#hasVanished(item))) present.push(item);
      else this.#outcomes.set(key, { key, error: "it is missing or empty", isDeleted: true });
    }
    for (const group of groupsOf(present)) {
      await this.#attempt(group, () => this.#saveGroup(group));
    }
    return [...this.#outcomes.values()];
  }

  /** No container has emptied a path that no unit mounts. It may be the mount point of an absent disk. */
  async #hasVanished(item: Item): Promise<boolean> {
    const path = hostPathOf(item);
    if (path === undefined || item.users.length > 0) return false;
    if (await isMissing(path)) return true;
    return this.#task.hadFiles?.includes(item.key) === true && (await isEmpty(path));
  }

  /** Makes the first pass for the items whose writers will stop, so that the stop lasts only for the changes. */
  async draft(): Promise<Drafts> {
    const stopped: Item[] = [];
    for (const item of this.#task.items) {
      // The second pass reports why an item cannot be saved.
      if ((await this.#methodOf(item).catch(() => undefined)) === "stop") stopped.push(item);
    }
    const isWritten = this.#parts.holds.running(writerOf(this.#parts, stopped)).length > 0;
    const snapshots = await this.#drafts(isWritten ? stopped : []);
    return { stops: stopped.length > 0, snapshots: Object.fromEntries(snapshots) };
  }

  async #drafts(items: readonly Item[]): Promise<Map<string, string>> {
    const drafts = new Map<string, string>();
    const tags = { ...this.#task.tags, item: "draft" };
    for (const item of items) {
      const snapshot =
        this.#task.drafts?.snapshots[item.key] ??
        (await this.#savePath(item, await this.#sourceOf(item), { tags })).snapshot;
      drafts.set(item.key, snapshot);
    }
    return drafts;
  }

  async #saveGroup(group: readonly Item[]): Promise<void> {
    const by: ByMethod = { snapshot: [], stop: [], freeze: [], live: [], dump: [] };
    for (const item of group) {
      await this.#attempt([item], async () => void by[await this.#methodOf(item)].push(item));
    }
    const { snapshot: pooled, live, dump } = by;
    const { volumes } = this.#parts;
    let snapshots: PoolSnapshot[] | undefined;
    /** Several snapshots freeze their writers, and would wait for a freeze that is in effect. */
    const capture = async (isFrozen: boolean): Promise<void> => {
      snapshots = [];
      const copies = copiesOf(pooled);
      for (const some of isFrozen ? copies.map((copy) => [copy]) : [copies]) {
        if (some.length === 0) continue;
        const items = pooled.filter((item) => some.some(({ name }) => name === copyOf(item).name));
        await this.#attempt(items, async () => {
          snapshots!.push(...(await volumes.capture(some, SNAPSHOT_GROUP)));
        });
      }
    };
    const { pool } = volumes;
    try {
      const paused = [...by.stop, ...by.freeze];
      if (paused.length > 0) {
        await this.#attempt(paused, () =>
          this.#savePaused(by, () => capture(by.freeze.length > 0)),
        );
      }
      if (snapshots === undefined) {
        await this.#attempt(pooled, () => this.#flush(pooled).then(() => capture(false)));
      }
      this.#reportResumed();
      for (const snapshot of snapshots ?? []) {
        for (const item of pooled.filter((one) => copyOf(one).name === snapshot.name)) {
          await this.#attempt([item], async () =>
            this.#save(item, "snapshot", { snapshot: await filesIn(pool.pathOf(snapshot), item) }),
          );
        }
      }
    } finally {
      for (const snapshot of snapshots ?? []) await pool.delete(snapshot);
    }
    for (const item of live) {
      await this.#attempt([item], () => this.#flush([item]).then(() => this.#save(item, "live")));
    }
    for (const item of dump) await this.#attempt([item], () => this.#saveDump(item));
  }

  async #methodOf(item: Item): Promise<Method> {
    const { volumes, supervisor, data } = this.#parts;
    const source = await this.#sourceOf(item);
    if (item.method === "snapshot") {
      if (item.type !== "volume" || !(await volumes.pool.holds(copyOf(item)))) {
        throw new NodeError("failed", "it is not on btrfs, so it has no snapshots", {
          hint: "flotilla doctor shows why",
        });
      }
      const [nested] = await volumes.pool.unshippable(copyOf(item));
      if (nested === undefined) return "snapshot";
      throw new NodeError("failed", `a snapshot would lack the nested subvolume ${nested}`, {
        hint: "choose the backup method stop",
      });
    }
    // Without its container there is no dump, but then the files are at rest.
    if (item.dump)
      return unitStatus(supervisor, item.dump.unit)?.active === "active" ? "dump" : "stop";
    if (item.owner === undefined) return this.#pauseOf(item);
    // Images declare volumes that stay empty, and a unit's earlier versions leave some behind.
    const isLeftOver =
      volumes.local.usersOf(copyOf(item)).length === 0 &&
      unitStatus(supervisor, item.owner.unit)?.active === "active";
    if (isLeftOver) return "live";
    const hasData =
      (await readdir(source)).length > 0 ||
      (await data.flusher.describeRedis(item.owner.unit, this.#job.signal))?.keepsKeys;
    return hasData ? this.#pauseOf(item) : "live";
  }

  /** Data that nothing writes to needs no local copy, and a freeze must lose no data. */
  async #pauseOf(item: Item): Promise<Method> {
    if (item.method !== "freeze") return item.method as Method;
    const { holds, data } = this.#parts;
    if (holds.running(writerOf(this.#parts, [item])).length === 0) return "stop";
    if (databaseFileWriters(this.#parts, item).length > 0) return "stop";
    for (const unit of this.#servicesOf([item])) {
      if (await data.flusher.mustStop(unit, item.before ?? [], this.#job.signal)) return "stop";
    }
    return "freeze";
  }

  /** Saves the items whose writers stop or are frozen. `pooled` gets its snapshots in `whilePaused`. */
  async #savePaused(
    { stop: stopped, freeze: frozen, snapshot: pooled }: ByMethod,
    whilePaused: () => Promise<void>,
  ): Promise<void> {
    const { holds, volumes } = this.#parts;
    const { signal, report } = this.#job;
    const stops = writerOf(this.#parts, stopped);
    const running = holds.running(stops).map(({ name }) => name.name);
    // The manager has taken no claim for a stop.
    if (running.length > 0 && this.#task.drafts?.stops === false) {
      throw new NodeError("failed", "its units changed while it was saved", { hint: "try again" });
    }
    await using copies = new LocalCopies(join(this.#restic.scratch, "copies"), signal);
    for (const item of frozen) {
      const source = await this.#sourceOf(item);
      await copies.add(item.key, source, this.#excludedPaths(item, source));
    }
    await this.#flush([...stopped, ...frozen, ...pooled]);
    await copies.catchUp();
    const uncopied = frozen.filter(({ key }) => copies.pathOf(key) === undefined);
    const drafts = await this.#drafts([...(running.length > 0 ? stopped : []), ...uncopied]);
    const pause = new Pause(
      { holds, freeze: volumes.freeze },
      { stopped: stops, frozen: writerOf(this.#parts, [...frozen, ...pooled]), reason: PAUSED },
    );
    if (running.length > 0)
      await report({ type: "status", text: `stopping ${running.join(", ")}` });
    const serving = running.filter((unit) => conditionOf(this.#parts, unit) === "serving");
    const hold = stopped.length > 0 ? await pause.stop(signal) : undefined;
    try {
      if (frozen.length === 0) await whilePaused();
      else {
        await this.#whileFrozen(pause, uncopied, async (limit) => {
          await whilePaused();
          await copies.copyLast(limit);
          await this.#saveChanges(uncopied, "freeze", drafts, limit);
        });
      }
      const saveStopped = (limit: AbortSignal): Promise<void> =>
        this.#saveChanges(stopped, "stop", drafts, limit);
      await (running.length > 0 ? withPauseLimit(signal, saveStopped) : saveStopped(signal));
    } finally {
      await pause.resume().catch(() => undefined);
      if (hold) await awaitReturn(this.#parts, hold, serving, this.#job);
    }
    this.#reportResumed();
    await copies.finish();
    for (const item of frozen) {
      const copy = copies.pathOf(item.key);
      if (copy) await this.#attempt([item], () => this.#save(item, "freeze", { copy }));
    }
  }

  /** `uploaded` has the items that `work` saves, whose snapshots are worthless if a writer ran meanwhile. */
  async #whileFrozen(
    pause: Pause,
    uploaded: readonly Item[],
    work: (limit: AbortSignal) => Promise<void>,
  ): Promise<void> {
    await pause.settle(this.#job.signal);
    const units = await pause.freeze();
    await withPauseLimit(this.#job.signal, work);
    const frozenMs = await pause.thaw().catch(async (error: unknown) => {
      for (const item of uploaded) {
        const saved = this.#outcomes.get(item.key);
        if (saved === undefined || "error" in saved) continue;
        await this.#succeed(item, "freeze", { ...saved, incomplete: errorText(error) });
      }
      throw error;
    });
    const why = uploaded.map(
      ({ name }) => `; ${name} had no local copy, so it was uploaded meanwhile`,
    );
    const text = `froze ${units.join(", ")} for ${(frozenMs / 1_000).toFixed(1)} s${why.join("")}`;
    if (units.length > 0) void this.#job.report({ type: "status", text });
  }

  /** Has the items' writers save what they keep in memory. */
  async #flush(items: readonly Item[]): Promise<void> {
    const before = items.flatMap((item) => item.before ?? []);
    // A writer that stops saves by itself.
    const flushed = items.filter(
      (one) => one.before || isOneOf(one.method, ["freeze", "snapshot"]),
    );
    for (const unit of this.#servicesOf(flushed)) {
      await this.#parts.data.flusher.flush(unit, before, this.#job.signal);
    }
  }

  #servicesOf(items: readonly Item[]): string[] {
    const running = this.#parts.holds.running(writerOf(this.#parts, items));
    return running.flatMap((model) =>
      model.container && !isBatchOrOneOff(model) ? model.name.name : [],
    );
  }

  #reportResumed(): void {
    if (this.#task.drafts?.stops) void this.#job.report({ type: RESUMED } as never);
  }

  /** `drafts` has the snapshots of the first pass. It has none for items without a running writer. */
  async #saveChanges(
    items: readonly Item[],
    method: Method,
    drafts: ReadonlyMap<string, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const iterator = items.values();
    const saveNext = async (): Promise<void> => {
      for (const item of iterator) {
        const parent = drafts.get(item.key);
        const options = { signal, ...(parent && { parent, isUrgent: true }) };
        await this.#attempt([item], () => this.#save(item, method, {}, options));
      }
    };
    await Promise.all(Array.from({ length: STOPPED_CONCURRENCY }, saveNext));
  }

  async #save(
    item: Item,
    method: string,
    { snapshot, copy }: { readonly snapshot?: string; readonly copy?: string } = {},
    options: Partial<SaveOptions> = {},
  ): Promise<void> {
    const source = snapshot ?? (await this.#sourceOf(item));
    const mounts = hostPathOf(item) && (await mountsTag(source));
    const saved = await this.#savePath(item, copy ?? source, {
      tags: { ...this.#tagsOf(item, method), ...(mounts && { mounts }) },
      ...options,
    });
    // The files may have been deleted or replaced while they were read.
    const isGone = !snapshot && !(await this.#sourceOf(item).catch(() => undefined));
    await this.#succeed(item, method, isGone ? { ...saved, incomplete: "it was moved" } : saved);
  }

  async #saveDump(item: Item): Promise<void> {
    const { supervisor, directory } = this.#parts;
    const ended = new AbortController();
    const signal = anySignal([this.#job.signal, ended.signal]);
    const saved = await saveStream(
      this.#restic,
      DUMP_FILE,
      (input) => writeDump(supervisor, item.dump!, { pipes: directory.commands, signal }, input),
      { ...this.#job, label: item.name, tags: this.#tagsOf(item, "dump") },
    ).finally(() => ended.abort());
    await this.#succeed(item, "dump", saved);
  }

  async #savePath(item: Item, source: string, options: { readonly tags: Tags }): Promise<Saved> {
    const excluded = this.#excludedPaths(item, source).map(escapePattern);
    if (item.type === "path" || item.path || item.owner) excluded.push(...NOT_DATA);
    const parent = this.#task.parents[item.key];
    const all = { ...this.#job, label: item.name, parent, excluded, ...options };
    if (!(await tracksWrites(source)))
      return savePath(this.#restic, source, { ...all, parent: undefined });
    const save = (): Promise<Saved> => savePath(this.#restic, source, all);
    const isInUse = all.tags.item === "draft" || all.tags.method === "live";
    return isInUse ? whileInUse(source, all.signal, save) : save();
  }

  /** Returns the paths in `source` that are no part of its data, relative to it. */
  #excludedPaths({ excluded = [] }: Item, source: string): string[] {
    return [resolve(this.#parts.directory.path), this.#restic.location]
      .filter((path) => path !== source && isWithin(path, source))
      .map((path) => relative(source, path))
      .concat(excluded);
  }

  /** Returns an item's real path. Throws if its files are gone, or are neither the old nor the new ones. */
  async #sourceOf(item: Item): Promise<string> {
    const { volumes, data } = this.#parts;
    if (data.sessions.isInstalling(copyOf(item).name))
      throw new Error("its files are being replaced");
    if (item.type === "volume" && volumes.local.recordOf(copyOf(item))?.discard) {
      throw new Error("it was moved or removed");
    }
    const path = item.type === "path" ? item.name : await volumes.local.expect(copyOf(item));
    await requireWhole(path, item.name);
    return filesIn(path, item);
  }

  #tagsOf({ key, type, name, project, excluded }: Item, method: string): Tags {
    const own = { item: key, [type]: name, method, format: "2", ...(project && { project }) };
    return { ...this.#task.tags, ...own, ...(excluded && { excludes: excludesTag(excluded) }) };
  }

  async #succeed({ key, name }: Item, method: string, saved: Saved): Promise<void> {
    const isRemote = await isNetworkMount(this.#restic.location);
    this.#outcomes.set(key, { key, ...saved, ...(isRemote && { isRemote }) });
    if (saved.incomplete === undefined) {
      return void this.#job.report({ type: "status", text: `saved ${name} (${method})` });
    }
    // The cluster's state may be saved already, and an append-only repository keeps the copy.
    const tags = { ...this.#task.tags, item: "draft", rejects: saved.snapshot };
    await saveStream(this.#restic, "rejected", async (input) => void input.write(saved.snapshot), {
      ...this.#job,
      label: name,
      tags,
    });
  }

  /** Records a failure of `work` for those of the items that have no outcome yet. */
  async #attempt(items: readonly Item[], work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      this.#job.signal.throwIfAborted();
      for (const { key } of items) {
        if (!this.#outcomes.has(key)) this.#outcomes.set(key, { key, error: errorText(error) });
      }
    });
  }
}

function writerOf(known: BackupContext, items: readonly Item[]): UnitFilter {
  const map = new DataMap(known);
  return (model) => map.writes(model, items);
}
