import { KvError } from "../api/errors.js";
import type { Compare } from "../api/types.js";
import { untilAny } from "../client/abort.js";
import type { BytesLike, KeyValue } from "../client/key-value.js";
import { entryExists, joinQueue, leave, type Place, untilFirst, untilGone } from "./queue.js";
import { openSession, type Session, type SessionOptions } from "./session.js";

/**
 * Exclusive ownership of a lock or of leadership. A lease alone cannot exclude a holder that stalls
 * and then resumes (Jepsen, etcd 3.4.3), so protected work must be fenced. In the same store, add
 * `guard()` to every transaction. Elsewhere, pass `token`, and have the resource reject any token
 * lower than the highest it has seen.
 */
export abstract class Holding {
  readonly name: string;
  /** The fencing token, which is higher than that of every previous holder. */
  readonly token: number;
  /**
   * Aborts with KvError `lease-not-found` once ownership is or may be lost: the lease was not renewed
   * in time, or the key was deleted. Giving it up does not abort it.
   */
  readonly lost: AbortSignal;
  protected readonly kv: KeyValue;
  protected readonly place: Place;
  protected readonly session: Session;
  readonly #lost = new AbortController();
  readonly #givenUp = new AbortController();

  /** Use `acquireLock` or `campaign`. */
  constructor({ kv, name, place, session }: HoldingParts) {
    this.name = name;
    this.token = place.revision;
    this.lost = this.#lost.signal;
    this.kv = kv;
    this.place = place;
    this.session = session;
    const lose = (): void => this.#lost.abort(session.lost.reason);
    if (session.lost.aborted) lose();
    else session.lost.addEventListener("abort", lose, { once: true });
    void this.#watchKey();
  }

  /** Returns a comparison that is true only while this is the holder. */
  guard(): Compare {
    return entryExists(this.place);
  }

  protected async giveUp(): Promise<void> {
    this.#givenUp.abort();
    try {
      if (!this.lost.aborted) await leave(this.kv, this.place);
    } finally {
      // If the key could not be deleted, the end of the lease releases it.
      await this.session.close();
    }
  }

  async #watchKey(): Promise<void> {
    const { kv, place } = this;
    const ends = [this.lost, this.#givenUp.signal, kv.closing];
    const isGone = await untilAny(ends, (signal) => untilGone(kv, place, signal));
    if (!isGone || this.#givenUp.signal.aborted) return;
    this.#lost.abort(new KvError("lease-not-found", `the key ${place.key} was deleted`));
    // If the store is unreachable, the lease expires by itself.
    await this.session.close().catch(() => {});
  }
}

export interface HoldingParts {
  readonly kv: KeyValue;
  readonly name: string;
  readonly place: Place;
  readonly session: Session;
}

/** Joins the queue and waits to be first. On failure or abort, closes the session. */
export async function obtain(
  kv: KeyValue,
  name: string,
  value: BytesLike,
  options: SessionOptions,
): Promise<HoldingParts> {
  const session = await openSession(kv, options);
  return await untilAny([session.lost, options.signal], async (signal) => {
    try {
      const place = await joinQueue(kv, name, session.lease, value, { signal });
      await untilFirst(kv, name, place, { signal });
      signal.throwIfAborted();
      return { kv, name, place, session };
    } catch (error) {
      // If the store is unreachable, the lease expires by itself.
      await session.close().catch(() => {});
      throw signal.aborted ? signal.reason : error;
    }
  });
}
