import { sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { type ChangeSource, PassLoop, type Rest } from "../../pass-loop.js";
import { clusterSize } from "../../state/membership/cluster-size.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Collector } from "./garbage/collector.js";
import type { LocalImages } from "./local-images.js";
import type { Replicator } from "./replicator.js";

/** The parts that a machine's background work depends on. */
export interface UpkeepOptions {
  readonly view: ClusterView;
  readonly supervisor: ChangeSource;
  readonly local: LocalImages;
  readonly replicator: Replicator;
  readonly collector: Collector;
  /** Deletes the writable layers of units that have left this machine. */
  readonly sweep: () => Promise<void>;
  /** Stops the work. */
  readonly signal: AbortSignal;
  readonly log: Logger;
}

const INTERVAL_MS = 5_000;
/** The least time between two passes, so that a busy cluster causes few of them. */
const PAUSE_MS = 250;
/** Every machine sees the changes of all others, so the pause grows with their number. */
const PAUSE_MS_PER_MACHINE = 80;
/** The pause after a failed pass. */
const RETRY_MS = 10_000;

/** Keeps this machine's images and writable layers in line with the cluster's state. */
export function startUpkeep(options: UpkeepOptions): void {
  const { view, supervisor, local, replicator, collector, sweep, signal, log } = options;
  let isChecked = false;
  // Two loops, so that a slow deletion never delays a rollout.
  const loops = [
    loop("replicate images", async () => {
      await collector.report();
      if (!isChecked) await local.withdrawLost();
      isChecked = true;
      replicator.pass();
    }),
    loop(
      "delete unused images and layers",
      // A sweep that fails on a full disk must not hold back the collection.
      () => sweep().finally(() => collector.collect()),
      { when: () => collector.isIdle, until: [view, supervisor] },
    ),
  ];
  const stopWatching = view.onChange(() => {
    for (const each of loops) each.wake();
  });
  signal.addEventListener("abort", () => {
    stopWatching();
    for (const each of loops) void each[Symbol.asyncDispose]();
  });

  function loop(task: string, work: () => Promise<void>, rest?: Rest): PassLoop {
    let endedAt = Number.NEGATIVE_INFINITY;
    const pass = async (): Promise<void> => {
      const sizeMs = Math.min(clusterSize(view) * PAUSE_MS_PER_MACHINE, INTERVAL_MS);
      const pauseMs = endedAt + Math.max(PAUSE_MS, sizeMs) - performance.now();
      if (pauseMs > 0) await sleep(pauseMs, signal);
      if (signal.aborted) return;
      try {
        if (view.connected) await work();
      } catch (error) {
        if (signal.aborted) return;
        await sleep(RETRY_MS, signal);
        throw error;
      }
      endedAt = performance.now();
    };
    return new PassLoop({ task, pass, intervalMs: INTERVAL_MS, log, ...(rest && { rest }) });
  }
}
