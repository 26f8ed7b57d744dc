import { stat } from "node:fs/promises";
import { abortable } from "@flotilla/internal";
import type { Layer } from "../api/image.js";
import type { ByteListener } from "../concurrency/shared-work.js";
import { linkSignals, runAll } from "../concurrency/signals.js";
import { type Operation, withTemporary } from "../store/context.js";
import {
  ensureSnapshot,
  type StackedLayer,
  stackOf,
  unpackInto,
  unpackLayer,
} from "../store/snapshots.js";
import { ignoreMissing } from "../system/failures.js";
import { publish } from "../system/files.js";
import type { Progress } from "./progress.js";

/** A smaller blob is unpacked in about the time that another thread needs to start. */
const EARLY_BYTES_MIN = 2 * 1024 * 1024;

/** The transfer of one layer's blob. */
export interface Arrival {
  /** Resolves when the transfer has begun or ended. */
  readonly started: Promise<void>;
  /** Resolves when the blob is verified and stored. */
  readonly stored: Promise<void>;
}

/**
 * Unpacks the leased layers of an image while they arrive, and several at a time. A snapshot appears
 * only after its blob is stored, its diff ID is verified and the snapshots below it have appeared.
 */
export function unpackOnArrival(
  outer: Operation,
  layers: readonly Layer[],
  arrivals: readonly Arrival[],
  progress: Progress,
): Promise<void> {
  return runAll(outer.signal, (signal) => {
    const op = { ...outer, signal };
    let below: Promise<void> = Promise.resolve();
    return stackOf(op, layers).map((stacked, index) => {
      below = unpackWhenReady(op, stacked, arrivals[index]!, below, progress);
      return below;
    });
  });
}

async function unpackWhenReady(
  op: Operation,
  stacked: StackedLayer,
  { started, stored }: Arrival,
  below: Promise<void>,
  progress: Progress,
): Promise<void> {
  const ready = abortable(Promise.all([stored, below]), op.signal);
  ready.catch(() => {});
  if (stacked.layer.size >= EARLY_BYTES_MIN) {
    // A layer has one status at a time, and "downloading" comes first.
    let onProgress: ByteListener | undefined;
    stored.then(
      () => {
        onProgress = progress.step(stacked.layer, "unpacking");
      },
      () => {},
    );
    // The attempt may have read a damaged partial download. Only the one on the stored blob can fail the pull.
    await abortable(started, op.signal)
      .then(() => unpackEarly(op, stacked, ready, (bytes) => onProgress?.(bytes)))
      .catch(() => {});
  }
  await ready;
  await unpackLayer(op, stacked, progress);
}

/**
 * Tries to unpack a layer before it is `ready`. It rejects if no thread is free by then.
 *
 * Such a job waits for a download and for other layers. It therefore has its own slots, and takes the
 * snapshot's turn only to publish: it cannot block a layer that could be unpacked now.
 */
function unpackEarly(
  op: Operation,
  stacked: StackedLayer,
  ready: Promise<unknown>,
  onProgress: ByteListener,
): Promise<void> {
  const { layer, chainId } = stacked;
  const key = `early snapshot ${chainId} ${layer.digest}`;
  return op.shared.run(key, { signal: op.signal, onProgress }, async (report) => {
    if (await stat(stacked.directory).catch(ignoreMissing)) return;
    using waiting = linkSignals(op.signal);
    ready.then(waiting.abort, waiting.abort);
    await withTemporary(op, async (directory) => {
      const unpack = () => unpackInto(op, stacked, directory, { ready, onProgress: report });
      await op.slots.unpackEarly.run(unpack, waiting.signal);
      await ready;
      await ensureSnapshot(op, chainId, report, (destination) => {
        report(layer.size);
        return publish(directory, destination);
      });
    });
  });
}
