// A restore continues without its client. Its record tells a client that reconnects what became of it.
import { randomBytes } from "node:crypto";
import type { RestoredData, RestoreOutcome } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import { withLimit } from "../../../limited.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import type { BackupContext } from "../context.js";
import { hasStopped } from "./operations.js";

type Context = Pick<BackupContext, "view" | "keys" | "store" | "machineId" | "closing">;
type Outcome = Records["restoreOutcome"];

/** The number of restores whose records are kept. */
const KEPT_MAX = 20;
/** How long the end of a restore waits for the store. */
const STORE_MS = 10 * 60_000;
const RETRY_MS = 1_000;

/** The record of a restore that this manager directs. */
export class RecordedRestore {
  readonly id: string = randomBytes(8).toString("hex");
  readonly #context: Context;
  readonly #begun: Outcome;

  private constructor(context: Context) {
    const { view, machineId } = context;
    const bootId = view.machines.get(machineId)?.value.bootId ?? "";
    this.#context = context;
    this.#begun = { machine: machineId, bootId, state: "running", replaced: false };
  }

  /** Records a restore as running, and deletes the oldest records. */
  static async begin(context: Context): Promise<RecordedRestore> {
    const { view, keys, store } = context;
    const restore = new RecordedRestore(context);
    const expired = [...view.records.restoreOutcome]
      .sort(([, a], [, b]) => b.modRevision - a.modRevision)
      .slice(KEPT_MAX - 1)
      .filter(([, { value }]) => value.state !== "running" || hasStopped(view, value))
      .slice(-KEPT_MAX)
      .map(([id]) => deleteOp(keys.of("restoreOutcome", id)));
    const success = [putOutcome(context, restore.id, restore.#begun), ...expired];
    await view.reaches((await store.txn({ compare: [], success })).revision);
    return restore;
  }

  /** Throws if the restore was reported as failed before it had its operation, which prevents that. */
  requireRunning(): void {
    if (this.#context.view.records.restoreOutcome.get(this.id)?.value.state === "running") return;
    throw new NodeError("failed", "the restore was interrupted; nothing was changed");
  }

  /** Returns the write to commit together with the data. */
  replacedOp(): RequestOp {
    return putOutcome(this.#context, this.id, { ...this.#begun, replaced: true });
  }

  /** Records how `work` ends. Its own client does not wait for that. */
  async follow(work: Promise<RestoredData[]>): Promise<RestoredData[]> {
    try {
      const restored = await work;
      void this.#end({ state: "done", restored });
      return restored;
    } catch (error) {
      const { message, hint } = toJobError(error);
      void this.#end({ state: "failed", error: { message, ...(hint && { hint }) } });
      throw error;
    }
  }

  /** If the daemon stops first, {@link restoreOutcome} ends the record. */
  async #end(end: Pick<RestoreOutcome, "state" | "restored" | "error">): Promise<void> {
    const context = this.#context;
    const { view, keys, store, closing } = context;
    async function write(id: string, signal: AbortSignal): Promise<boolean> {
      await view.refresh();
      const known = view.records.restoreOutcome.get(id);
      if (known?.value.state !== "running") return true;
      const compare = [unchanged(keys.of("restoreOutcome", id), known.modRevision)];
      const success = [putOutcome(context, id, { ...known.value, ...end } as Outcome)];
      return (await store.txn({ compare, success }, { signal })).succeeded;
    }
    await withLimit(closing, STORE_MS, async (signal) => {
      while (!signal.aborted && !(await write(this.id, signal).catch(() => false))) {
        await sleep(RETRY_MS, signal);
      }
    }).catch(() => undefined);
  }
}

/** Returns what became of a restore. One whose manager has stopped is first recorded as failed. */
export async function restoreOutcome(context: Context, id: string): Promise<RestoreOutcome> {
  const { view } = context;
  await view.refresh();
  await endIfAbandoned(context, id);
  const known = view.records.restoreOutcome.get(id)?.value;
  if (known === undefined) {
    const message = `no such restore: ${id}; the cluster remembers the last ${KEPT_MAX}`;
    throw new NodeError("not-found", message);
  }
  const { state, replaced, restored, error } = known;
  return { state, replaced, ...(restored && { restored }), ...(error && { error }) };
}

async function endIfAbandoned(context: Context, id: string): Promise<void> {
  const { view, keys, store } = context;
  const known = view.records.restoreOutcome.get(id);
  if (known?.value.state !== "running" || !hasStopped(view, known.value)) return;
  const { machine, bootId, replaced } = known.value;
  // A manager that is only partitioned can still commit, until the leader removes its operation.
  const operation = view.records.backupOperation.get("restore");
  if (operation?.value.machine === machine && operation.value.bootId === bootId) return;

  const message = `flotillad on ${nameOfMachine(view, machine)} stopped`;
  const hint = replaced
    ? "the cluster puts the files in place and starts the containers, so do not repeat the restore"
    : "repeat the restore";
  const { revision } = await store.txn({
    compare: [
      unchanged(keys.of("restoreOutcome", id), known.modRevision),
      unchanged(keys.of("backupOperation", "restore"), operation?.modRevision ?? 0),
    ],
    success: [
      putOutcome(context, id, { ...known.value, state: "failed", error: { message, hint } }),
    ],
  });
  await view.reaches(revision);
}

function putOutcome({ keys }: Context, id: string, outcome: Outcome): RequestOp {
  return putOp(keys.of("restoreOutcome", id), encodeRecord("restoreOutcome", outcome));
}
