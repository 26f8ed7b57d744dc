import { backgroundTask } from "../../../background-task.js";
import type { Controller } from "../../../engine/engine.js";
import { PoolReconciler, type ReconcilerOptions } from "./reconciler.js";

/** The least time between two passes of a pool, which bounds the cost of its forecasts. */
const PASS_MS = 1_000;

interface Worker {
  readonly term: string;
  readonly reconciler: PoolReconciler;
  /** By `performance.now()`. */
  dueAt: number;
}

/** Runs each pool in the background, so that a slow provider delays neither the engine nor other pools. */
export class PoolController implements Controller {
  readonly #options: ReconcilerOptions;
  readonly #workers = new Map<string, Worker>();
  readonly #passes = new Set<Promise<void>>();

  constructor(options: ReconcilerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const pools = this.#options.view.records.pool;
    for (const name of this.#workers.keys()) if (!pools.has(name)) this.#workers.delete(name);
    for (const [name, { createRevision }] of pools) {
      const term = `${leadership} ${createRevision}`;
      let worker = this.#workers.get(name);
      if (worker?.term !== term) {
        const reconciler = new PoolReconciler(this.#options, name, leadership);
        worker = { term, reconciler, dueAt: 0 };
        this.#workers.set(name, worker);
      }
      if (performance.now() >= worker.dueAt) this.#start(name, worker);
    }
    return pools.size === 0 ? undefined : PASS_MS;
  }

  /** Waits for the passes in progress. Abort the signal first. */
  async close(): Promise<void> {
    await Promise.all(this.#passes);
  }

  #start(pool: string, worker: Worker): void {
    const { log, signal } = this.#options;
    const dueAt = performance.now() + PASS_MS;
    worker.dueAt = Infinity;
    const task = backgroundTask(log, `reconcile the pool ${pool}`);
    const pass = worker.reconciler
      .pass()
      .then(task.succeeded, (error: unknown) => {
        if (!signal.aborted) task.failed(error);
      })
      .finally(() => {
        worker.dueAt = dueAt;
        this.#passes.delete(pass);
      });
    this.#passes.add(pass);
  }
}
