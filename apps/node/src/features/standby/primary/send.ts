import { readOutcome } from "@flotilla/client/internal";
import { type Snapshot, startProgram } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { SNAPSHOTS_PATH } from "../replica/receiver.js";

/** The receiver and the epoch of a transfer. */
interface Transfer {
  readonly to: string;
  readonly epoch: number;
  readonly signal: AbortSignal;
}

/** A transfer is aborted if no byte has left for this long. That includes the receiver's final sync. */
const STALL_MS = 120_000;

/** Asks the standby whether it has a complete snapshot. */
export async function hasSnapshot(
  context: StandbyContext,
  snapshot: Snapshot,
  transfer: Transfer,
): Promise<boolean> {
  const route = `GET ${pathOf(context, snapshot, transfer)}` as const;
  return readOutcome(await context.peers.open(transfer.to, { route, signal: transfer.signal }));
}

/** Sends a snapshot, or its difference to `parent`. Resolves once the standby has synced it. */
export async function sendSnapshot(
  context: StandbyContext,
  snapshot: Snapshot,
  parent: Snapshot | undefined,
  transfer: Transfer,
): Promise<void> {
  const { pool } = context.volumes;
  const abort = new AbortController();
  const { signal } = abort;
  const cancel = (): void => abort.abort(transfer.signal.reason);
  transfer.signal.throwIfAborted();
  transfer.signal.addEventListener("abort", cancel);
  const stall = setTimeout(() => abort.abort(new Error("the transfer has stalled")), STALL_MS);
  const base = parent ? ["-p", pool.pathOf(parent)] : [];
  let ended: Promise<unknown> | undefined;
  // Node discards the output of a program that exits before anything reads it.
  async function* upload(): AsyncGenerator<Uint8Array> {
    const send = startProgram(["btrfs", "send", "-q", ...base, pool.pathOf(snapshot)], signal);
    ended = send.done.catch((error: unknown) => abort.abort(error));
    signal.addEventListener("abort", () => send.stdout.destroy());
    send.stdin.end();
    for await (const chunk of send.stdout) {
      stall.refresh();
      yield chunk;
    }
    await ended;
  }
  try {
    const route = `PUT ${pathOf(context, snapshot, transfer)}&parent=${parent?.id ?? ""}` as const;
    await readOutcome(await context.peers.open(transfer.to, { route, upload: upload(), signal }));
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    clearTimeout(stall);
    transfer.signal.removeEventListener("abort", cancel);
    abort.abort();
    await ended;
  }
}

function pathOf({ view }: StandbyContext, { name, id }: Snapshot, { epoch }: Transfer) {
  return `${SNAPSHOTS_PATH}/${name}/${id}?epoch=${epoch}&revision=${view.lastChange}` as const;
}
