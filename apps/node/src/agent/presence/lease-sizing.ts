import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { withLimit } from "../../limited.js";
import { LeaseTtl } from "../../store/lease-ttl.js";
import type { ResizableLease } from "../../store/resizable-lease.js";
import type { ResizableLeases } from "../../store/resizable-leases.js";
import type { MachineLease } from "./machine-lease.js";
import type { OwnRecord } from "./own-record.js";

/** The inputs of a TTL that adapts. */
export interface AdaptiveTtl {
  readonly maxSeconds: number;
  /** The leases of the presence's store. */
  readonly leases: ResizableLeases;
  readonly clusterSize: () => number;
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
    this.ttl = new LeaseTtl({ minSeconds, maxSeconds }, () => performance.now());
    this.#options = options;
    this.#record = record;
    this.#lease = lease;
  }

  /** The change of the TTL that is in progress. It never rejects. */
  get resizing(): Promise<void> | undefined {
    return this.#resizing;
  }

  /** Notes a heartbeat's delay, which includes the time in which this process did not get to send it. */
  measure(dueAt: number): void {
    this.ttl.noteDelay(performance.now() - dueAt, this.#lease.ttlSeconds);
    this.ttl.noteSize(this.#options.adaptive?.clusterSize() ?? 0);
  }

  /** Gives a lease the wanted TTL in the background, unless it has that or a change is in progress. */
  startResize(lease: ResizableLease, signal: AbortSignal): void {
    const { log } = this.#options;
    const ttlSeconds = this.ttl.wantedSeconds(this.#record.value.ttlSeconds);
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

    this.#resizing = task.watch(withLimit(signal, this.#lease.writeMs, resize)).finally(() => {
      this.#resizing = undefined;
    });
  }
}
