import { commit } from "../../../engine/commit.js";
import { Serial } from "../../../serial.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { isRestoredBetween } from "../../../store/restore-store.js";
import type { FeatureContext } from "../../feature.js";
import type { CheckpointRecord } from "../records.js";

type WriterContext = Pick<FeatureContext, "store" | "keys" | "view">;

/**
 * Writes checkpoint records for the leader. A write rejects if the leader's term has ended, or if
 * the record has changed since this machine's view saw it.
 */
export class CheckpointWriter {
  readonly #context: WriterContext;
  /** Orders the updates, because several machines finish their work on one record at once. */
  readonly #updates = new Serial();

  constructor(context: WriterContext) {
    this.#context = context;
  }

  /** Stores the record of a new attempt. */
  create(id: string, record: CheckpointRecord): Promise<void> {
    return this.#write(id, record, 0, record.term);
  }

  /** Changes a record, if it exists. Deletes it if `change` returns undefined. */
  update(
    id: string,
    term: number,
    change: (record: CheckpointRecord) => CheckpointRecord | undefined,
  ): Promise<void> {
    return this.#updates.run(async () => {
      const stored = this.#context.view.records.checkpoint.get(id);
      if (stored === undefined) return;
      await this.#write(id, change(stored.value), stored.modRevision, term);
    });
  }

  /** Marks a checkpoint as discarded, so that the machines delete its data. */
  async discard(id: string, term: number): Promise<void> {
    const stored = this.#context.view.records.checkpoint.get(id);
    if (stored === undefined) return;
    const { value: record, modRevision } = stored;

    // After a restore of the store, an unfinished attempt may in fact have been committed. Its data
    // would then be in use, so only the record is deleted.
    const mayBeCommitted = record.state === "taking" && isRestoredBetween(record.term, term);
    if (mayBeCommitted) await this.#write(id, undefined, modRevision, term);
    else await this.#write(id, { ...record, state: "discarded" }, modRevision, term);
  }

  /** Replaces or deletes the record that has the store revision `modRevision`. */
  async #write(
    id: string,
    record: CheckpointRecord | undefined,
    modRevision: number,
    term: number,
  ): Promise<void> {
    const { keys, view } = this.#context;
    const key = keys.of("checkpoint", id);
    const writes = [record ? putOp(key, encodeRecord("checkpoint", record)) : deleteOp(key)];

    // Only a checkpoint that can be restored retains its revision's images and files.
    const project = view.records.checkpoint.get(id)?.value.project;
    if (project !== undefined && record?.state !== "ready") {
      writes.push(deleteOp(keys.of("retained", `${project}/${id}`)));
    }

    const { succeeded } = await commit(this.#context, term, {
      compare: [unchanged(key, modRevision)],
      success: writes,
    });
    if (!succeeded) throw new Error(`checkpoint ${id} was changed concurrently`);
  }
}
