import type { MemoryStorage } from "../../core/memory-storage.js";
import type { ConfState, Entry, ReadState, Snapshot } from "../../core/types.js";
import { EntryType } from "../../core/types.js";
import { RegisterMachine, type Write } from "./register-machine.js";

/** Callbacks from a replica to its member. */
export interface ReplicaHost {
  /** Applies a configuration change and returns the new configuration. */
  configure(entry: Entry): ConfState;
  applied(entry: Entry, write: Write | null): void;
  /** A read may be served. */
  readable(context: Uint8Array): void;
  tookSnapshot(snapshot: Snapshot): void;
}

/** A member's applied state: the state machine, the configuration and the waiting reads. */
export class Replica {
  readonly machine: RegisterMachine = new RegisterMachine();
  appliedIndex = 0;
  confState: ConfState | null = null;
  readonly #host: ReplicaHost;
  #reads: ReadState[] = [];
  /**
   * True while a snapshot is being written. The core's configuration is then ahead of the state.
   */
  #restoring = false;

  constructor(host: ReplicaHost, snapshot: Snapshot | null) {
    this.#host = host;
    if (snapshot !== null) this.#take(snapshot);
  }

  /** A snapshot came in and is being written. */
  expectRestore(): void {
    this.#restoring = true;
  }

  restore(snapshot: Snapshot): void {
    this.#take(snapshot);
    this.#restoring = false;
    this.#serveReads();
  }

  #take({ metadata, data }: Snapshot): void {
    if (data.length > 0) this.machine.restore(data);
    this.appliedIndex = metadata.index;
    this.confState = metadata.confState;
  }

  apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      // Skip entries covered by a snapshot that was restored while they were queued.
      if (entry.index <= this.appliedIndex) continue;
      const isWrite = entry.type === EntryType.Normal && entry.data.length > 0;
      const write = this.machine.apply(entry, isWrite);
      this.appliedIndex = entry.index;
      if (entry.type !== EntryType.Normal) this.confState = this.#host.configure(entry);
      this.#host.applied(entry, write);
    }
    this.#serveReads();
  }

  read(states: readonly ReadState[]): void {
    if (states.length === 0) return;
    this.#reads.push(...states);
    this.#serveReads();
  }

  #serveReads(): void {
    if (this.#reads.length === 0) return;
    const reads = this.#reads;
    this.#reads = reads.filter(({ index }) => index > this.appliedIndex);
    for (const { index, context } of reads) {
      if (index <= this.appliedIndex) this.#host.readable(context);
    }
  }

  /**
   * Takes a snapshot once `every` entries were applied since `last`, and compacts to `keepEntries`.
   */
  maybeSnapshot(storage: MemoryStorage, last: number, every: number, keepEntries: number): void {
    const index = this.appliedIndex;
    if (index < last + every || this.confState === null || this.#restoring) return;
    // Entries may be applied before they are durable here: a snapshot must not be ahead of the log.
    if (index > storage.lastIndex()) return;
    const snapshot = storage.createSnapshot(index, this.confState, this.machine.snapshot());
    this.#host.tookSnapshot(snapshot);
    const compactTo = index - keepEntries;
    if (compactTo >= storage.firstIndex()) storage.compact(compactTo);
  }
}
