import type { KeyValue } from "../key-value.js";

type Batch = ReturnType<KeyValue["watch"]> extends AsyncIterable<infer Each> ? Each : never;
type Pair = Batch["events"][number]["kv"];

const encoder = new TextEncoder();

/** The number of changes kept for watches. Older ones count as compacted. */
const HISTORY_MAX = 10_000;

/**
 * An in-memory store for tests. It can simulate outages, hangs, lease expiry and compaction, and it
 * counts calls. Leases expire only through `expire`.
 *
 * @example
 * ```ts
 * const store = new MemoryStore();
 * const registration = await register(store, { service: "web", id: "a", host: "10.0.0.1", port: 80 });
 * store.available = false; // and see what your program does
 * ```
 */
export class MemoryStore implements KeyValue {
  #available = true;
  /** If true, every call hangs and ignores its abort signal. */
  hanging = false;
  /** Number of calls per method. */
  readonly calls: Record<string, number> = {};
  readonly #pairs = new Map<string, Pair>();
  readonly #history: { readonly revision: number; readonly key: string; readonly batch: Batch }[] =
    [];
  readonly #leases = new Map<bigint, number>();
  readonly #wakers = new Set<() => void>();
  #revision = 1;
  #compacted = 0;
  #lastLease = 0n;
  #brokenWatches = 0;

  /** While false, every call fails. Setting it to false also fails open watches. */
  get available(): boolean {
    return this.#available;
  }

  set available(value: boolean) {
    this.#available = value;
    if (!value) this.breakWatches();
  }

  /** The active leases. */
  get leases(): readonly bigint[] {
    return [...this.#leases.keys()];
  }

  /** All keys, sorted. */
  keys(): string[] {
    return [...this.#pairs.keys()].sort();
  }

  /** The value of a key as JSON. */
  value(key: string): unknown {
    return JSON.parse(new TextDecoder().decode(this.#pairs.get(key)?.value));
  }

  /** Makes all open watches fail. */
  breakWatches(): void {
    this.#brokenWatches += 1;
    this.#wake();
  }

  /** Discards the history, so that a watch from an earlier revision fails. */
  compact(): void {
    this.#compacted = this.#revision;
  }

  /** Expires a lease immediately. */
  expire(lease: bigint): void {
    this.#leases.delete(lease);
    for (const [key, pair] of this.#pairs) if (pair.lease === lease) this.#change("delete", key);
  }

  async range(
    prefix: string,
    _options?: unknown,
  ): Promise<{ revision: number; kvs: readonly Pair[] }> {
    await this.#called("range");
    const kvs = this.keys()
      .filter((key) => key.startsWith(prefix))
      .map((key) => structuredClone(this.#pairs.get(key)!));
    return { revision: this.#revision, kvs };
  }

  async put(key: string, value: string, options: { lease?: bigint } = {}): Promise<void> {
    await this.#called("put");
    const { lease = 0n } = options;
    if (lease !== 0n && !this.#leases.has(lease)) throw errorWithCode("lease-not-found");
    this.#change("put", key, value, lease);
  }

  async delete(key: string): Promise<void> {
    await this.#called("delete");
    if (this.#pairs.has(key)) this.#change("delete", key);
  }

  async *watch(
    prefix: string,
    { startRevision, signal }: { startRevision: number; signal: AbortSignal },
  ): AsyncGenerator<Batch> {
    await this.#called("watch");
    const broken = this.#brokenWatches;
    if (startRevision <= this.#compacted) throw errorWithCode("compacted");
    for (let at = startRevision; !signal.aborted;) {
      if (this.#brokenWatches !== broken) throw errorWithCode("unavailable");
      const next = this.#history.find(
        ({ revision, key }) => revision >= at && key.startsWith(prefix),
      );
      if (next === undefined) await this.#changed(signal);
      else {
        at = next.revision + 1;
        yield structuredClone(next.batch);
      }
    }
  }

  async leaseGrant(ttl: number): Promise<{ id: bigint; ttl: number }> {
    await this.#called("leaseGrant");
    this.#lastLease += 1n;
    this.#leases.set(this.#lastLease, ttl);
    return { id: this.#lastLease, ttl };
  }

  async leaseKeepAlive(id: bigint): Promise<number> {
    await this.#called("leaseKeepAlive");
    const ttl = this.#leases.get(id);
    if (ttl === undefined) throw errorWithCode("lease-not-found");
    return ttl;
  }

  async leaseRevoke(id: bigint): Promise<void> {
    await this.#called("leaseRevoke");
    if (!this.#leases.has(id)) throw errorWithCode("lease-not-found");
    this.expire(id);
  }

  async #called(method: string): Promise<void> {
    this.calls[method] = (this.calls[method] ?? 0) + 1;
    if (this.hanging) await new Promise(() => {});
    if (!this.#available) throw errorWithCode("unavailable");
  }

  #change(type: "put" | "delete", key: string, value = "", lease = 0n): void {
    const modRevision = ++this.#revision;
    const kv = { key: encoder.encode(key), value: encoder.encode(value), lease, modRevision };
    if (type === "put") this.#pairs.set(key, kv);
    else this.#pairs.delete(key);
    const batch = { revision: modRevision, events: [{ type, kv }] };
    this.#history.push({ revision: modRevision, key, batch });
    const oldest = this.#history.length > HISTORY_MAX ? this.#history.shift() : undefined;
    if (oldest !== undefined) this.#compacted = Math.max(this.#compacted, oldest.revision);
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#wakers) wake();
    this.#wakers.clear();
  }

  #changed(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal.removeEventListener("abort", wake);
        resolve();
      };
      this.#wakers.add(wake);
      signal.addEventListener("abort", wake);
    });
  }
}

function errorWithCode(code: string): Error {
  return Object.assign(new Error(code), { code });
}
