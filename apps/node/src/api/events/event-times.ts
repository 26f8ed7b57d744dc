import type { KeyValue, KeyValuePair } from "@flotilla/kv";
import type { Logger } from "pino";
import * as v from "valibot";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import { type Mark, RevisionClock, timeIn } from "./revision-clock.js";

/** The delay between a change and the write of its time, in milliseconds. */
const SAVE_MS = 2_000;
/** A manager that has missed some times skips this many turns, so that one that has them goes first. */
const DEFERRALS_MAX = 3;
const STORE_MS = 2_000;
const CLOSE_MS = 500;
/** The embedded store keeps the events of this many revisions. */
const KEPT_REVISIONS = 50_000;
/** Revisions in keys count down from here, so that a range starts with the newest. */
const REVISION_MAX = 10 ** 15 - 1;

const MarksSchema = v.array(v.tuple([v.number(), v.nullable(v.number())]));

/** Returns the time of a revision in milliseconds since the epoch, if it is known. */
export type TimeOf = (revision: number) => number | undefined;

/** Options of {@link EventTimes}. */
export interface EventTimesOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly log: Logger;
  /** A worker cannot use the stored times. It forwards requests for events to a manager if it can. */
  readonly isWorker: boolean;
}

/**
 * Keeps the times of revisions in the store, so that they outlast restarts and are the same on all managers.
 * Each key holds the marks that follow those of the previous key, and is named after the revision at which
 * that one ends. Every manager tries to create the next key, and the first one wins.
 */
export class EventTimes {
  readonly #options: EventTimesOptions;
  readonly #prefix: string;
  readonly #clock = new RevisionClock();
  readonly #closing = new AbortController();
  /** The times up to this revision are known to be in the store. */
  #saved = 0;
  #deferrals = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: EventTimesOptions) {
    const { keys, view } = options;
    this.#options = options;
    this.#prefix = `${keys.privatePrefix}event-times/`;
    let watches = 0;
    const note = (): void => {
      if (!view.listed) return;
      // A listing does not say when the changes since the last watch happened.
      if (view.watches !== watches) {
        watches = view.watches;
        this.#clock.skip(view.revision);
        this.#saved = 0;
      }
      this.#clock.note(view.lastChange);
      this.#schedule();
    };
    view.onChange(note);
    note();
  }

  /** Returns the times of the revisions after this one, including future ones. */
  async after(revision: number, signal: AbortSignal): Promise<TimeOf> {
    const { view, isWorker } = this.#options;
    const stored =
      isWorker || revision >= view.lastChange
        ? []
        : await withLimit(signal, STORE_MS, (limit) => this.#read(revision, limit)).catch(() => []);
    return (each) =>
      timeIn(stored, each) ??
      this.#clock.timeOf(each) ??
      // A stream may get a change before the view does.
      (view.connected && each > view.revision ? Date.now() : undefined);
  }

  /** Stores the remaining times, if the store answers quickly. */
  async close(): Promise<void> {
    this.#closing.abort();
    clearTimeout(this.#timer);
    const { store, keys, view, isWorker } = this.#options;
    if (isWorker || !view.connected) return;
    await withLimit(new AbortController().signal, CLOSE_MS, async (signal) => {
      // The view may have stopped before the last changes of this machine's shutdown.
      this.#clock.note((await store.range(keys.cluster, { signal })).revision);
      await this.#save(signal);
    }).catch(() => undefined);
  }

  #schedule(): void {
    const { signal } = this.#closing;
    if (this.#options.isWorker || signal.aborted || this.#timer !== undefined) return;
    if (this.#clock.newest <= this.#saved) return;
    this.#timer = setTimeout(async () => {
      const task = backgroundTask(this.#options.log, "store the times of events");
      try {
        await withLimit(signal, STORE_MS, (limit) => this.#save(limit));
        task.succeeded();
      } catch (error) {
        if (!signal.aborted) task.failed(error);
      }
      this.#timer = undefined;
      this.#schedule();
    }, SAVE_MS).unref();
  }

  async #save(signal: AbortSignal): Promise<void> {
    const { store } = this.#options;
    const [newest] = (await store.range(this.#prefix, { prefix: true, limit: 1, signal })).kvs;
    // A damaged value is passed over.
    const end = newest === undefined ? 0 : (marksOf(newest).at(-1)?.[0] ?? newest.modRevision);
    const marks = this.#clock.after(end);
    // Another manager may know the times that this one has missed.
    if (marks.every(([, time]) => time === null)) {
      this.#saved = this.#clock.newest;
      return;
    }
    const hasGap = marks[0]?.[1] === null && this.#options.view.machines.size > 1;
    if (hasGap && !this.#closing.signal.aborted && this.#deferrals++ < DEFERRALS_MAX) return;
    this.#deferrals = 0;
    const key = this.#keyOf(end);
    const last = marks.at(-1)![0];
    const expired = {
      key: Buffer.from(this.#keyOf(end - KEPT_REVISIONS)),
      rangeEnd: Buffer.from(`${this.#prefix}~`),
    };
    const { succeeded } = await store.txn(
      {
        compare: [unchanged(key, 0)],
        success: [
          putOp(key, JSON.stringify(marks)),
          ...(end > KEPT_REVISIONS ? [{ type: "delete", request: expired } as const] : []),
        ],
      },
      { signal },
    );
    if (succeeded) this.#saved = last;
  }

  /** Reads the marks from `revision` on, from this machine's member: that needs no quorum. */
  async #read(revision: number, signal: AbortSignal): Promise<Mark[]> {
    const { store } = this.#options;
    const from = this.#keyOf(revision);
    const options = { serializable: true, signal };
    const [newer, older] = await Promise.all([
      store.range(this.#prefix, { ...options, rangeEnd: from }),
      store.range(from, { ...options, rangeEnd: `${this.#prefix}~`, limit: 1 }),
    ]);
    const keys = [...newer.kvs, ...older.kvs].reverse();
    const [first] = keys;
    if (first === undefined) return [];
    const start = REVISION_MAX - Number(Buffer.from(first.key).toString().slice(-15));
    return [[start, null], ...keys.flatMap(marksOf)];
  }

  #keyOf(revision: number): string {
    const countdown = REVISION_MAX - Math.max(0, revision);
    return this.#prefix + String(countdown).padStart(15, "0");
  }
}

function marksOf({ value }: KeyValuePair): Mark[] {
  try {
    return v.parse(MarksSchema, JSON.parse(Buffer.from(value).toString("utf8")));
  } catch {
    return [];
  }
}
