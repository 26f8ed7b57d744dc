import type { KeyValue } from "@flotilla/kv";
import { withLimit } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import { switchOn } from "../../state/rollouts/replacements.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import {
  type GuardedWrite,
  nested,
  outcomes,
  transactions,
} from "../../state/writes/guarded-writes.js";
import { deleteOp, unchanged } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import {
  beginning,
  MOVE_PREPARATION_MS,
  nameOf,
  preparationOf,
  type Refusal,
  type SuccessorRequest,
  storedFor,
} from "./requests.js";

interface Cluster {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** The leader answers for a silent machine. This is the further time that it has for that. */
const LEADER_MS = 30_000;
const WRITES_MAX = 3;

/** The successors for which one request to the API waits, on any manager. Controllers use `Successors`. */
export class AwaitedSuccessors {
  /** The refusals so far, in their order. */
  readonly refusals: Refusal[] = [];
  readonly #cluster: Cluster;
  readonly #asked = new Map<string, SuccessorRequest>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Tells whether all of these have been prepared for this request. */
  areReady(requests: readonly SuccessorRequest[]): boolean {
    if (!requests.every((request) => this.#asked.has(nameOf(request)))) return false;
    return preparationOf(this.#cluster.view, requests).type === "ready";
  }

  /** Stores the requests that are not ready, and waits until each has its answer or was deleted. */
  async prepare(requests: readonly SuccessorRequest[], signal: AbortSignal): Promise<void> {
    const { view } = this.#cluster;
    const open = requests.filter((request) => !this.areReady([request]));
    for (const request of open) this.#asked.set(nameOf(request), request);

    const isAnswered = (): boolean =>
      open.every((request) => storedFor(view, request)?.phase !== "preparing");
    await withLimit(signal, MOVE_PREPARATION_MS + LEADER_MS, async (limit) => {
      await this.#store(open, limit);
      await untilViewShows(view, isAnswered, limit);
    });
    signal.throwIfAborted();

    for (const request of open) {
      const preparation = preparationOf(view, [request]);
      if (preparation.type === "refused") this.refusals.push(preparation);
    }
  }

  /** Deletes the records, except those of the units that move. The leader deletes those afterwards. */
  async withdrawExcept(moves: readonly { unit: string; from: string }[]): Promise<void> {
    const { keys, view } = this.#cluster;
    const kept = new Set(moves.map(nameOf));
    const unused = [...this.#asked].filter(
      ([name, request]) => !kept.has(name) && storedFor(view, request) !== undefined,
    );
    const revisionOf = (name: string) => view.records.replacement.get(name)?.modRevision ?? 0;
    const deletions = unused.map(([name]) => ({
      compare: [unchanged(keys.of("replacement", name), revisionOf(name))],
      success: [deleteOp(keys.of("replacement", name))],
    }));
    await this.#write(deletions);
  }

  /** Stores requests once their runs' earlier switches have ended. A write may lose to the leader's. */
  async #store(requests: readonly SuccessorRequest[], signal: AbortSignal): Promise<void> {
    const { view } = this.#cluster;
    let unstored = requests;
    const isFree = (): boolean => unstored.every(({ unit, from }) => !switchOn(view, unit, from));
    for (let attempt = 0; attempt < WRITES_MAX && unstored.length > 0; attempt++) {
      await untilViewShows(view, isFree, signal);
      if (signal.aborted) return;
      const writes = unstored.flatMap((request) => beginning(request, this.#cluster) ?? []);
      const written = await this.#write(writes);
      unstored = unstored.filter((_, index) => !written[index]);
      if (unstored.length > 0) await view.reachesStore(signal);
    }
  }

  /** Resolves once the view shows the result, and tells which writes were made. */
  async #write(writes: readonly GuardedWrite[]): Promise<boolean[]> {
    const { store, view } = this.#cluster;
    const written: boolean[] = [];
    for (const part of transactions(writes, undefined, txnOpsMax(store))) {
      const result = await store.txn({ compare: [], success: nested(part) });
      const ofPart = outcomes(part.length, result);
      written.push(...ofPart);
      if (ofPart.includes(true)) await view.reaches(result.revision);
    }
    return written;
  }
}

/** Resolves once a condition is met, or the signal aborts. */
async function untilViewShows(
  view: ClusterView,
  isMet: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  if (isMet() || signal.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = view.onChange(() => {
    if (isMet()) resolve();
  });
  signal.addEventListener("abort", () => resolve());
  await promise.finally(stop);
}
