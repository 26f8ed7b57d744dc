/**
 * Saves a machine's share of a backup. Items that have a writer in common form a group, which is saved from
 * one instant. To keep the writers' pause short, each method does most of its work outside it:
 *
 * | Method   | Before the pause  | During the pause      | After the pause       |
 * | -------- | ----------------- | --------------------- | --------------------- |
 * | stop     | upload a draft    | upload the changes    |                       |
 * | freeze   | make a local copy | copy the changes      | upload the local copy |
 * | snapshot |                   | take a btrfs snapshot | upload the snapshot   |
 *
 * A draft is an upload of files that are in use. It is never restored, but the next upload can skip the
 * files that are unchanged. A `freeze` item that can have no local copy gets a draft instead. The methods
 * `live` and `dump` need no pause.
 */
import { join } from "node:path";
import { NodeError } from "../../../errors.js";
import { Pause } from "../../data/index.js";
import { errorText, type Job } from "../context.js";
import { groupsOf } from "../groups.js";
import type { Item } from "../items.js";
import type { Restic } from "../restic/restic.js";
import { chooseMethod } from "./choose-method.js";
import { isEmpty, isMissing } from "./host-paths.js";
import { hostPathOf, livePathOf } from "./item-files.js";
import { LocalCopies } from "./local-copies.js";
import { withPauseLimit } from "./pause-limit.js";
import { awaitReturn, conditionOf } from "./return.js";
import {
  type Drafts,
  type ItemOutcome,
  type ItemsByMethod,
  type Method,
  RESUMED,
  type SaverParts,
  type SaveTask,
} from "./save-task.js";
import { Uploader } from "./uploader.js";
import { VolumeSnapshots } from "./volume-snapshots.js";
import { flushWriters, runningWriters, writerFilter } from "./writers.js";

/** Each restic takes a while to start, so several run at once while a service is paused. */
const PAUSED_UPLOADS_MAX = 3;

/** A group whose work before the pause is done. */
interface PreparedGroup {
  readonly items: ItemsByMethod;
  /** The running writers of the `stop` items. */
  readonly unitsToStop: readonly string[];
  readonly snapshots: VolumeSnapshots;
  readonly localCopies: LocalCopies;
  /** The `freeze` items that have no local copy. */
  readonly uncopied: readonly Item[];
  /** The IDs of the drafts, by the items' keys. */
  readonly drafts: ReadonlyMap<string, string>;
}

/** Carries out one `draft` or `save` task of a manager. */
export class Saver {
  readonly #machine: SaverParts;
  readonly #task: SaveTask;
  readonly #job: Job;
  readonly #uploader: Uploader;
  readonly #copiesDirectory: string;

  constructor(machine: SaverParts, restic: Restic, task: SaveTask, job: Job) {
    this.#machine = machine;
    this.#task = task;
    this.#job = job;
    this.#uploader = new Uploader(machine, restic, task, job);
    this.#copiesDirectory = join(restic.scratch, "copies");
  }

  /**
   * Uploads drafts of the items whose writers will stop. This is a task of its own, so that the manager
   * keeps deployments waiting only for the stop itself.
   */
  async draft(): Promise<Drafts> {
    const stopItems: Item[] = [];
    for (const item of this.#task.items) {
      // If an item cannot be saved, `run` reports why.
      const method = await this.#methodOf(item).catch(() => undefined);
      if (method === "stop") stopItems.push(item);
    }

    const hasWriters = runningWriters(this.#machine, stopItems).length > 0;
    const drafts = await this.#uploader.uploadDrafts(hasWriters ? stopItems : []);
    return { stops: stopItems.length > 0, snapshots: Object.fromEntries(drafts) };
  }

  /** Saves all items, and returns their outcomes. The failure of one does not stop the others. */
  async run(): Promise<ItemOutcome[]> {
    const present: Item[] = [];
    const vanished: ItemOutcome[] = [];
    for (const item of this.#task.items) {
      if (await this.#hasVanished(item)) {
        vanished.push({ key: item.key, error: "it is missing or empty", isDeleted: true });
      } else {
        present.push(item);
      }
    }

    for (const group of groupsOf(present)) {
      await this.#uploader.attempt(group, () => this.#saveGroup(group));
    }
    return [...vanished, ...this.#uploader.outcomes.values()];
  }

  /**
   * Tells whether an item is a host path that no unit mounts, and whose files are gone. Its disk may only be
   * unmounted, so saving it would put an empty backup in place of a good one.
   */
  async #hasVanished(item: Item): Promise<boolean> {
    const path = hostPathOf(item);
    if (path === undefined) return false;
    // If the path of an override is missing, its units mount the upload instead.
    if (await isMissing(path)) return item.users.length === 0 || item.isOverride === true;

    const hadFiles = this.#task.hadFiles?.includes(item.key) ?? false;
    return item.users.length === 0 && hadFiles && (await isEmpty(path));
  }

  async #saveGroup(group: readonly Item[]): Promise<void> {
    const uploader = this.#uploader;
    const items: ItemsByMethod = { snapshot: [], stop: [], freeze: [], live: [], dump: [] };
    for (const item of group) {
      await uploader.attempt([item], async () => {
        const method = await this.#methodOf(item);
        items[method].push(item);
      });
    }

    await this.#saveFromOneInstant(items);
    for (const item of items.live) {
      await uploader.attempt([item], async () => {
        await this.#flush([item]);
        await uploader.uploadFiles(item, "live");
      });
    }
    for (const item of items.dump) {
      await uploader.attempt([item], () => uploader.uploadDump(item));
    }
  }

  /** Saves a group's `stop`, `freeze` and `snapshot` items. */
  async #saveFromOneInstant(items: ItemsByMethod): Promise<void> {
    const uploader = this.#uploader;
    await using snapshots = new VolumeSnapshots(this.#machine.volumes, uploader, items.snapshot);

    const needPause = [...items.stop, ...items.freeze];
    if (needPause.length > 0) {
      await uploader.attempt(needPause, () => this.#saveWithPause(items, snapshots));
    }

    // There was no pause, or it failed before it reached the snapshots.
    if (!snapshots.wereAttempted) {
      await uploader.attempt(items.snapshot, async () => {
        await this.#flush(items.snapshot);
        await snapshots.takeTogether();
      });
    }

    this.#reportResumed();
    await snapshots.upload();
  }

  /** Saves the `stop` and `freeze` items. It takes the snapshots in the same pause, but does not upload them. */
  async #saveWithPause(items: ItemsByMethod, snapshots: VolumeSnapshots): Promise<void> {
    const uploader = this.#uploader;
    const unitsToStop = runningWriters(this.#machine, items.stop);
    // The manager takes the claim for a stop only if `draft` has announced one.
    if (unitsToStop.length > 0 && this.#task.drafts?.stops === false) {
      throw new NodeError("failed", "its units changed while it was saved", { hint: "try again" });
    }

    // Copy as much as possible while the writers run.
    await using localCopies = new LocalCopies(this.#copiesDirectory, this.#job.signal);
    for (const item of items.freeze) {
      const path = await livePathOf(this.#machine, item);
      await localCopies.add(item.key, path, uploader.excludedPaths(item, path));
    }
    await this.#flush([...items.stop, ...items.freeze, ...items.snapshot]);
    await localCopies.catchUp();

    const uncopied = items.freeze.filter((item) => localCopies.pathOf(item.key) === undefined);
    const needDrafts = unitsToStop.length > 0 ? [...items.stop, ...uncopied] : uncopied;
    const drafts = await uploader.uploadDrafts(needDrafts);

    await this.#pauseAndCapture({ items, unitsToStop, snapshots, localCopies, uncopied, drafts });
    this.#reportResumed();

    await localCopies.finish();
    for (const item of items.freeze) {
      const localCopy = localCopies.pathOf(item.key);
      if (localCopy === undefined) continue;
      await uploader.attempt([item], () => uploader.uploadFiles(item, "freeze", { localCopy }));
    }
  }

  /** Pauses the writers, captures the last changes, and waits until the stopped writers serve again. */
  async #pauseAndCapture(group: PreparedGroup): Promise<void> {
    const { items, unitsToStop, snapshots, drafts } = group;
    const machine = this.#machine;
    const { signal, report } = this.#job;
    const writers = {
      stopped: writerFilter(machine, items.stop),
      frozen: writerFilter(machine, [...items.freeze, ...items.snapshot]),
      reason: "its data is being backed up",
    };
    const pause = new Pause({ holds: machine.holds, freeze: machine.volumes.freeze }, writers);

    const stopsUnits = unitsToStop.length > 0;
    if (stopsUnits) await report({ type: "status", text: `stopping ${unitsToStop.join(", ")}` });
    const serving = unitsToStop.filter((unit) => conditionOf(machine, unit) === "serving");
    // Even if no writer runs, the hold keeps them from starting.
    const hold = items.stop.length > 0 ? await pause.stop(signal) : undefined;

    try {
      if (items.freeze.length > 0) await this.#freezeAndCapture(pause, group);
      else await snapshots.takeTogether();

      const upload = (limit: AbortSignal): Promise<void> =>
        this.#uploadChanges(items.stop, "stop", drafts, limit);
      if (stopsUnits) await withPauseLimit(signal, upload);
      else await upload(signal);
    } finally {
      await pause.resume().catch(() => undefined);
      if (hold) await awaitReturn(machine, hold, serving, this.#job);
    }
  }

  /** Freezes the writers that still run, captures the `freeze` and `snapshot` items, and thaws the writers. */
  async #freezeAndCapture(pause: Pause, group: PreparedGroup): Promise<void> {
    const { snapshots, localCopies, uncopied, drafts } = group;
    const { signal, report } = this.#job;

    await pause.settle(signal);
    const frozenUnits = await pause.freeze();
    await withPauseLimit(signal, async (limit) => {
      await snapshots.takeWhileFrozen();
      await localCopies.copyLast(limit);
      await this.#uploadChanges(uncopied, "freeze", drafts, limit);
    });

    let frozenMs: number;
    try {
      frozenMs = await pause.thaw();
    } catch (error) {
      // A writer ran meanwhile, so the uploads may be inconsistent.
      for (const item of uncopied) await this.#uploader.invalidate(item, errorText(error));
      throw error;
    }

    if (frozenUnits.length === 0) return;
    const summary = `froze ${frozenUnits.join(", ")} for ${(frozenMs / 1_000).toFixed(1)} s`;
    const causes = uncopied.map(
      (item) => `${item.name} had no local copy, so it was uploaded meanwhile`,
    );
    void report({ type: "status", text: [summary, ...causes].join("; ") });
  }

  /** Uploads items whose writers are paused. Of an item with a draft, only the changed files are read. */
  async #uploadChanges(
    items: readonly Item[],
    method: Method,
    drafts: ReadonlyMap<string, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const uploader = this.#uploader;
    // The loops share this iterator, so each item is uploaded by one of them.
    const queue = items.values();
    const drainQueue = async (): Promise<void> => {
      for (const item of queue) {
        const draft = drafts.get(item.key);
        const options = draft ? { signal, parent: draft, isUrgent: true } : { signal };
        await uploader.attempt([item], () => uploader.uploadFiles(item, method, options));
      }
    };
    await Promise.all(Array.from({ length: PAUSED_UPLOADS_MAX }, drainQueue));
  }

  /** Notifies the manager that the stop is over, so that deployments need not wait for the uploads. */
  #reportResumed(): void {
    if (this.#task.drafts?.stops) void this.#job.report({ type: RESUMED } as never);
  }

  #methodOf(item: Item): Promise<Method> {
    return chooseMethod(this.#machine, item, this.#job.signal);
  }

  #flush(items: readonly Item[]): Promise<void> {
    return flushWriters(this.#machine, items, this.#job.signal);
  }
}
