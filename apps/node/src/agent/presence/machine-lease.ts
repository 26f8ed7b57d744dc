import { BEATS_PER_TTL, heartbeatMsMax } from "../../store/lease-ttl.js";
import type { ResizableLease } from "../../store/resizable-lease.js";
import type { OwnRecord } from "./own-record.js";

/** Delay after a failed heartbeat or registration, in milliseconds. */
export const RETRY_MS = { first: 250, max: 5_000 };
/** The least time that a registration or a change of the TTL gets, in milliseconds. */
const WRITE_MS = 10_000;

/** The machine's present lease, the times that follow from its TTL, and the last contact with the store. */
export class MachineLease {
  /** Undefined before registration and after expiry. */
  current: ResizableLease | undefined;
  /** The error of the last registration or heartbeat that failed. */
  problem: string | undefined;
  /** The number of machines in the cluster, as last measured. */
  clusterSize = 1;
  readonly #record: OwnRecord;
  readonly #configuredSeconds: number;
  readonly #beatListeners = new Set<() => void>();
  #lastContactMs = 0;

  constructor(record: OwnRecord, configuredSeconds: number) {
    this.#record = record;
    this.#configuredSeconds = configuredSeconds;
  }

  get id(): bigint | undefined {
    return this.current?.id;
  }

  /** The present TTL of the lease, or that of the last one. */
  get ttlSeconds(): number {
    return this.current?.ttlSeconds ?? this.#record.value.ttlSeconds ?? this.#configuredSeconds;
  }

  /** Whether the TTL is longer than the configured one. */
  get hasGrown(): boolean {
    return this.ttlSeconds > this.#configuredSeconds;
  }

  /**
   * The time between heartbeats. Frequent ones leave more of a configured TTL for an election. A TTL
   * that has grown with the cluster saves work instead.
   */
  get intervalMs(): number {
    return Math.min(
      this.#neededIntervalMs,
      heartbeatMsMax(this.#configuredSeconds, this.clusterSize),
    );
  }

  /** The longest time between two attempts at a heartbeat or a registration. It grows with the TTL. */
  get attemptMs(): number {
    return this.#neededIntervalMs / 2;
  }

  /** The time between heartbeats that is enough to keep the lease. */
  get #neededIntervalMs(): number {
    const ttlMs = this.ttlSeconds * 1_000;
    const longestMs = ttlMs / BEATS_PER_TTL;
    return this.hasGrown ? longestMs : Math.min(longestMs, Math.max(1_000, ttlMs / 10));
  }

  /** The time limit of a registration or a change of the TTL. */
  get writeMs(): number {
    return Math.max(WRITE_MS, this.ttlSeconds * 1_000);
  }

  /** Milliseconds since the newest heartbeat that the store answered was sent. */
  get silentMs(): number {
    return performance.now() - this.#lastContactMs;
  }

  /** Calls `listener` whenever the lease is extended. Returns an unsubscribe function. */
  onBeat(listener: () => void): () => void {
    this.#beatListeners.add(listener);
    return () => this.#beatListeners.delete(listener);
  }

  /** Records that the store acknowledged a request that was sent at `sentMs`. */
  noteContact(sentMs: number): void {
    this.#lastContactMs = sentMs;
    this.notify();
  }

  /** Tells the listeners that the lease's deadline has changed. */
  notify(): void {
    for (const listener of this.#beatListeners) listener();
  }
}

/** Tells whether the store has refused a request because its lease has expired. */
export function isLeaseLost(error: unknown): boolean {
  const hasCode = typeof error === "object" && error !== null && "code" in error;
  return hasCode && error.code === "lease-not-found";
}
