import type { BytesLike, WatchBatch, WatchEvent, WatchOptions } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { allowManyListeners, toInterval, WatchQueue } from "@flotilla/kv-client/internal";
import type { WatchEnd, Watcher } from "../../watch/types.js";
import type { WatchHub } from "../../watch/watch-hub.js";
import { copyPair } from "./copies.js";

/** A hub watch as an async iterator. It starts on construction, which is when `for await` does. */
export class LocalWatch implements AsyncIterator<WatchBatch, undefined> {
  readonly #watcher: Watcher;
  readonly #prevKv: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #abort = (): void => this.#finish(null);
  readonly #queue = new WatchQueue(() => this.#watcher.resume());

  constructor(hub: WatchHub, key: BytesLike, options: WatchOptions) {
    this.#prevKv = options.prevKv === true;
    this.#signal = options.signal;
    const interval = toInterval(key, options);
    this.#watcher = hub.watch(
      {
        // As over the network, an empty key means the smallest possible key.
        key: interval.key.length === 0 ? Uint8Array.of(0) : Uint8Array.from(interval.key),
        ...(interval.rangeEnd === undefined
          ? {}
          : { rangeEnd: Uint8Array.from(interval.rangeEnd) }),
        ...(options.startRevision === undefined ? {} : { startRevision: options.startRevision }),
        ...(options.filters === undefined ? {} : { filters: options.filters }),
        progress: options.progressNotify === true,
      },
      { deliver: (batch) => this.#deliver(batch), ended: (end) => this.#ended(end) },
    );
    if (options.signal?.aborted === true) this.#finish(null);
    else if (options.signal !== undefined) {
      allowManyListeners(options.signal);
      options.signal.addEventListener("abort", this.#abort, { once: true });
    }
  }

  async next(): Promise<IteratorResult<WatchBatch, undefined>> {
    return this.#queue.next();
  }

  async return(): Promise<IteratorResult<WatchBatch, undefined>> {
    this.#queue.clear();
    this.#finish(null);
    return { value: undefined, done: true };
  }

  #deliver(batch: WatchBatch): boolean {
    const events = batch.events.map((event) => this.#copy(event));
    return this.#queue.deliver({ ...batch, events });
  }

  #copy(event: WatchEvent): WatchEvent {
    // `prevKv` is loaded lazily, perhaps from disk, so read it only if it was requested.
    const previous = this.#prevKv ? event.prevKv : null;
    return { type: event.type, kv: copyPair(event.kv), prevKv: previous && copyPair(previous) };
  }

  #ended(end: WatchEnd): void {
    if (end.reason === "compacted") {
      const { compactRevision } = end;
      this.#finish(new KvError("compacted", undefined, { compactRevision }));
    } else if (end.reason === "closed") this.#finish(new KvError("stopped"));
    else this.#finish(new KvError("internal", "the watch failed", { cause: end.error }));
  }

  #finish(error: KvError | null): void {
    if (this.#queue.done) return;
    this.#queue.end(error);
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#watcher.cancel();
  }
}
