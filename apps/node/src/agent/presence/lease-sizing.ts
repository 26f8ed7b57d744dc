import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import { ClusterCalm, type MachineTtls } from "../../store/cluster-calm.js";
import { LeaseTtl, toleratedDelayMs } from "../../store/lease-ttl.js";
import type { ResizableLease } from "../../store/resizable-lease.js";
import type { ResizableLeases } from "../../store/resizable-leases.js";
import type { MachineLease } from "./machine-lease.js";
import type { OwnRecord } from "./own-record.js";

/** A timer may fire a little early. */
const TIMER_SLACK_MS = 10;

/** The inputs of a TTL that adapts. */
export interface AdaptiveTtl {
  readonly maxSeconds: number;
  /** The leases of the presence's store. */
  readonly leases: ResizableLeases;
  readonly clusterSize: () => number;
  readonly machines: () => MachineTtls;
  /** Returns the host's load average, divided by its cores. */
  readonly loadPerCore: () => number;
}

/** When a heartbeat was due, and the lease's TTL at that time. */
export interface Due {
  readonly at: number;
  readonly ttlSeconds: number;
}

/** The settings of {@link LeaseSizing}. */
export interface LeaseSizingOptions {
  /** Seconds without a heartbeat until the cluster considers the machine dead. */
  readonly ttlSeconds: number;
  /** Lets the TTL grow with the cluster's size and the delays of heartbeats. Without it, the TTL is fixed. */
  readonly adaptive?: AdaptiveTtl | undefined;
  readonly log: Logger;
}

/** Measures which TTL the machine needs, and resizes its lease to that. */
export class LeaseSizing {
  /** Chooses the TTL from the measurements. */
  readonly ttl: LeaseTtl;
  readonly #options: LeaseSizingOptions;
  readonly #record: OwnRecord;
  readonly #lease: MachineLease;
  #resizing: Promise<void> | undefined;

  constructor(options: LeaseSizingOptions, record: OwnRecord, lease: MachineLease) {
    const { ttlSeconds: minSeconds, adaptive } = options;
    const maxSeconds = adaptive?.maxSeconds ?? minSeconds;
    const now = (): number => performance.now();
    const calm = adaptive?.leases.calm ?? new ClusterCalm(now);
    this.ttl = new LeaseTtl({ minSeconds, maxSeconds }, calm, now);
    this.#options = options;
    this.#record = record;
    this.#lease = lease;
  }

  /** The change of the TTL that is in progress. It never rejects. */
  get resizing(): Promise<void> | undefined {
    return this.#resizing;
  }

  /**
   * Notes a heartbeat's delay, which includes the time in which this process did not get to send it,
   * and the state of the cluster and the host.
   */
  measure(due: Due): void {
    const { adaptive } = this.#options;
    if (adaptive === undefined) return;
    this.ttl.noteDelay(performance.now() - due.at, due.ttlSeconds);
    this.#lease.clusterSize = adaptive.clusterSize();
    this.ttl.noteSize(this.#lease.clusterSize);
    adaptive.leases.calm.noteMachines(adaptive.machines());
    adaptive.leases.calm.noteLoad(adaptive.loadPerCore());
  }

  /**
   * Returns the time limit of a heartbeat's next attempt. It grows with the delay: if all answers take
   * longer than the TTL, the machine must still get one, to learn that it needs a longer lease.
   */
  heartbeatMs(due: Due): number {
    const ttlMs = this.#lease.ttlSeconds * 1_000;
    if (this.#options.adaptive === undefined) return ttlMs;
    const lateMs = performance.now() - due.at;
    return Math.min(Math.max(ttlMs, lateMs), this.#lease.writeMs);
  }

  /**
   * Makes the lease grow as soon as a heartbeat is late, because its answer may come after the lease's
   * end. Returns the function to call when the heartbeat has ended.
   */
  growIfLate(lease: ResizableLease, due: Due, signal: AbortSignal): () => void {
    const lateAt = due.at + toleratedDelayMs(due.ttlSeconds) + TIMER_SLACK_MS;
    const grow = (): void => {
      this.measure(due);
      this.startResize(lease, signal);
    };
    const timer = setTimeout(grow, Math.max(0, lateAt - performance.now()));
    return () => clearTimeout(timer);
  }

  /** Gives a lease the wanted TTL in the background, unless it has that or a change is in progress. */
  startResize(lease: ResizableLease, signal: AbortSignal): void {
    const { log } = this.#options;
    // Another lease with that TTL would run out too.
    const lapsedSeconds = lease.takeLapsedSeconds();
    if (lapsedSeconds !== undefined) this.ttl.require(2 * lapsedSeconds);

    const ttlSeconds = this.ttl.choose(lease.writeTtlSeconds);
    const task = backgroundTask(log, "change the machine's TTL");
    if (this.#resizing !== undefined) return;
    if (lease.isSettledAt(ttlSeconds)) {
      task.succeeded();
      return;
    }

    const onSwitch = (): void => {
      if (lease !== this.#lease.current) return;
      this.#record.change({ ttlSeconds });
      this.#record.startPublish(this.#lease, signal);
    };
    const resize = async (attempt: AbortSignal): Promise<void> => {
      await lease.resize(ttlSeconds, attempt, onSwitch);
      if (lease.isSettledAt(ttlSeconds)) log.info({ ttlSeconds }, "the machine's TTL has changed");
      this.#lease.notify();
    };

    // A lease that has just shrunk must not shorten the time for its own return.
    const limitMs = Math.max(this.#lease.writeMs, ttlSeconds * 1_000);
    this.#resizing = task.watch(withLimit(signal, limitMs, resize)).finally(() => {
      this.#resizing = undefined;
    });
  }
}
