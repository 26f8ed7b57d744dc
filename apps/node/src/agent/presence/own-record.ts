import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { limited } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type MachineRecord } from "../../state/records.js";
import { isThere, putOp } from "../../state/writes/registry.js";

/** The dependencies of {@link OwnRecord}. */
export interface OwnRecordOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly record: MachineRecord;
  readonly log: Logger;
}

/** This machine's record as it should be, and whether the store has that version. */
export class OwnRecord {
  readonly #options: OwnRecordOptions;
  #value: MachineRecord;
  /** The record as last stored. If it is stale, it is rewritten with the next heartbeat. */
  #published: MachineRecord | undefined;
  #publishing: Promise<void> | undefined;

  constructor(options: OwnRecordOptions) {
    this.#options = options;
    this.#value = options.record;
  }

  get value(): MachineRecord {
    return this.#value;
  }

  /** Changes fields without storing them. Returns the new record. */
  change(changes: Partial<MachineRecord>): MachineRecord {
    this.#value = { ...this.#value, ...changes };
    return this.#value;
  }

  /** Notes that a registration has stored this version. */
  notePublished(record: MachineRecord): void {
    this.#published = record;
  }

  /**
   * Stores the record if it has changed. Does nothing without a lease, or if the cluster has marked the
   * machine as down: only a registration may undo that, because the machine's other keys are gone too.
   */
  async publish(lease: bigint | undefined, signal: AbortSignal): Promise<void> {
    const record = this.#value;
    if (lease === undefined || record === this.#published) return;
    const { store, keys } = this.#options;
    const key = keys.machine(record.id);
    const success = [putOp(key, encodeRecord("machine", record), lease)];
    const { succeeded } = await store.txn({ compare: [isThere(key)], success }, { signal });
    if (succeeded) this.#published = record;
  }

  /** Publishes in the background, one write at a time. A write gets one TTL. */
  startPublish(
    lease: { readonly id: bigint | undefined; readonly ttlSeconds: number },
    signal: AbortSignal,
  ): void {
    const task = backgroundTask(this.#options.log, "update the machine record");
    if (this.#value === this.#published) {
      task.succeeded();
      return;
    }

    this.#publishing ??= task
      .watch(this.publish(lease.id, limited(signal, lease.ttlSeconds * 1_000)))
      .finally(() => {
        this.#publishing = undefined;
      });
  }
}
