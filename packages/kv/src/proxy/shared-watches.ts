import { Buffer } from "node:buffer";
import type { KeyValue, WatchBatch, WatchEvent } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { WatchEnd, Watcher, WatchRequest, WatchSink } from "../watch/types.js";

/** One watcher of the proxy's clients. */
interface Reader {
  readonly request: WatchRequest;
  readonly sink: WatchSink;
  /** The next revision to deliver; 0 until it is known. */
  next: number;
  feed: Feed | null;
  wantsProgress: boolean;
}

/**
 * Coalesces the watches of one token, or of all unauthenticated clients. Watchers of the same range
 * share one upstream watch. A watcher that starts in the past or falls behind gets its own until it
 * has caught up.
 */
export class SharedWatches {
  readonly #kv: KeyValue;
  /** The most advanced feed of each key range. */
  readonly #live = new Map<string, Feed>();
  readonly #feeds = new Set<Feed>();

  constructor(kv: KeyValue) {
    this.#kv = kv;
  }

  /** Number of open upstream watches. */
  get size(): number {
    return this.#feeds.size;
  }

  /** Starts a watcher, like `WatchHub.watch`. */
  watch(request: WatchRequest, sink: WatchSink): Watcher {
    const startRevision = Math.max(0, request.startRevision ?? 0);
    let isOver = false;
    const reader: Reader = { request, sink, next: startRevision, feed: null, wantsProgress: false };
    const start = startRevision > 0 ? Promise.resolve(startRevision - 1) : this.now(request);
    start.then(
      (before) => {
        reader.next = before + 1;
        if (!isOver) this.#join(reader);
      },
      (error: unknown) => {
        if (!isOver) sink.ended(endOf(error));
      },
    );
    return {
      startRevision,
      get synced(): boolean {
        return reader.feed !== null;
      },
      cancel: () => {
        isOver = true;
        this.#leave(reader);
      },
      resume: () => {
        if (!isOver && reader.next > 0 && reader.feed === null) this.#join(reader);
      },
      requestProgress: () => {
        reader.wantsProgress = true;
        reader.feed?.sendProgress(reader);
      },
    };
  }

  close(): void {
    for (const feed of this.#feeds) feed.end({ reason: "closed" });
  }

  /** Returns the cluster's current revision. Rejects if the client may not read the keys. */
  async now({ key, rangeEnd }: Pick<WatchRequest, "key" | "rangeEnd">): Promise<number> {
    const interval = rangeEnd === undefined ? {} : { rangeEnd };
    return (await this.#kv.range(key, { ...interval, countOnly: true })).revision;
  }

  #join(reader: Reader): void {
    const interval = intervalOf(reader.request);
    const live = this.#live.get(interval);
    if (live !== undefined && reader.next > live.revision) {
      live.add(reader);
      return;
    }
    const feed = new Feed(this.#kv, reader, {
      moved: (one) => this.#merge(interval, one),
      over: (one) => this.#drop(interval, one),
    });
    this.#feeds.add(feed);
    if (live === undefined) this.#live.set(interval, feed);
  }

  #leave(reader: Reader): void {
    const { feed } = reader;
    reader.feed = null;
    feed?.remove(reader);
  }

  /** Merges a feed into the live one once it has caught up. */
  #merge(interval: string, feed: Feed): void {
    const live = this.#live.get(interval);
    if (live === undefined) this.#live.set(interval, feed);
    else if (live !== feed && live.revision <= feed.revision) feed.transferTo(live);
  }

  #drop(interval: string, feed: Feed): void {
    this.#feeds.delete(feed);
    if (this.#live.get(interval) === feed) this.#live.delete(interval);
  }
}

interface FeedEvents {
  /** Called after the feed has delivered a batch. */
  readonly moved: (feed: Feed) => void;
  readonly over: (feed: Feed) => void;
}

/** One upstream watch and the readers that receive its events. */
class Feed {
  /** All events up to this revision have been delivered. */
  revision: number;
  readonly #readers = new Set<Reader>();
  readonly #events: FeedEvents;
  readonly #closing = new AbortController();

  constructor(kv: KeyValue, first: Reader, events: FeedEvents) {
    this.#events = events;
    this.revision = first.next - 1;
    this.add(first);
    void this.#run(kv, first.request);
  }

  add(reader: Reader): void {
    reader.feed = this;
    this.#readers.add(reader);
    if (reader.wantsProgress) this.sendProgress(reader);
  }

  remove(reader: Reader): void {
    this.#readers.delete(reader);
    if (this.#readers.size === 0) this.#close();
  }

  transferTo(other: Feed): void {
    for (const reader of this.#readers) {
      reader.next = Math.max(reader.next, this.revision + 1);
      other.add(reader);
    }
    this.#readers.clear();
    this.#close();
  }

  end(end: WatchEnd): void {
    const readers = [...this.#readers];
    this.#readers.clear();
    this.#close();
    for (const reader of readers) {
      reader.feed = null;
      reader.sink.ended(end);
    }
  }

  sendProgress(reader: Reader): void {
    reader.wantsProgress = false;
    // The reader may have come from a feed that was further ahead.
    this.#deliver(reader, { revision: Math.max(this.revision, reader.next - 1), events: [] });
  }

  #close(): void {
    this.#closing.abort();
    this.#events.over(this);
  }

  async #run(kv: KeyValue, { key, rangeEnd }: WatchRequest): Promise<void> {
    const { signal } = this.#closing;
    const interval = rangeEnd === undefined ? {} : { rangeEnd };
    const startRevision = this.revision + 1;
    const options = { ...interval, startRevision, prevKv: true, progressNotify: true };
    try {
      for await (const batch of kv.watch(key, { ...options, signal })) {
        this.#broadcast(batch);
        this.#events.moved(this);
      }
    } catch (error) {
      if (!signal.aborted) this.end(endOf(error));
    }
  }

  #broadcast(batch: WatchBatch): void {
    this.revision = Math.max(this.revision, batch.revision);
    /** Readers with the same selection share one batch object, so that it is encoded once. */
    const variants = new Map<string, WatchBatch>();
    const first = batch.events[0]?.kv.modRevision ?? 0;
    for (const reader of [...this.#readers]) {
      // The reader's stream has ended in the meantime.
      if (reader.feed !== this) continue;
      if (batch.events.length === 0) {
        if (reader.request.progress === true || reader.wantsProgress) this.sendProgress(reader);
        continue;
      }
      const { next, request } = reader;
      const name = `${next > first ? next : 0} ${request.filters?.join() ?? ""}`;
      const variant = variants.getOrInsertComputed(name, () =>
        wantedOf(batch, next, request.filters),
      );
      if (variant.events.length > 0) this.#deliver(reader, variant);
    }
  }

  /**
   * Delivers a batch. A full reader is detached, and resumes from its position when it has room.
   */
  #deliver(reader: Reader, batch: WatchBatch): void {
    reader.next = Math.max(reader.next, batch.revision + 1);
    if (reader.sink.deliver(batch) || reader.feed !== this) return;
    reader.feed = null;
    this.remove(reader);
  }
}

function wantedOf(batch: WatchBatch, next: number, filters: WatchRequest["filters"]): WatchBatch {
  const wants = ({ type, kv }: WatchEvent): boolean =>
    kv.modRevision >= next && filters?.includes(`no-${type}`) !== true;
  const events = batch.events.filter(wants);
  return events.length === batch.events.length ? batch : { revision: batch.revision, events };
}

function endOf(error: unknown): WatchEnd {
  if (!KvError.is(error)) return { reason: "sink-failed", error };
  const { compactRevision } = error;
  if (error.code === "compacted" && compactRevision !== undefined) {
    return { reason: "compacted", compactRevision };
  }
  return { reason: "refused", error };
}

function intervalOf({ key, rangeEnd }: WatchRequest): string {
  const [from, to] = [key, rangeEnd ?? []].map((bytes) => Buffer.from(bytes).toString("hex"));
  return `${from} ${to}`;
}
