import type { KeyValue, RequestOp } from "@flotilla/kv";
import { withLimit } from "../../limited.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { nested, transactions } from "../../state/writes/guarded-writes.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import {
  MOVE_PREPARATION_MS,
  nameOf,
  preparationOf,
  type Refusal,
  recordOf,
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
    const { keys, view } = this.#cluster;
    const open = requests.filter((request) => !this.areReady([request]));
    for (const request of open) this.#asked.set(nameOf(request), request);
    const puts = open.map((request) =>
      putOp(keys.of("successor", nameOf(request)), encodeRecord("successor", recordOf(request))),
    );
    const revision = await this.#write(puts);
    await view.reaches(revision, signal);

    const isAnswered = (): boolean =>
      open.every((request) => storedFor(view, request)?.phase !== "preparing");
    await withLimit(signal, MOVE_PREPARATION_MS + LEADER_MS, (limit) =>
      untilViewShows(view, isAnswered, limit),
    );
    signal.throwIfAborted();

    for (const request of open) {
      const preparation = preparationOf(view, [request]);
      if (preparation.type === "refused") this.refusals.push(preparation);
    }
  }

  /** Deletes the records, except those of the units that move. The leader deletes those afterwards. */
  async withdrawExcept(moves: readonly { unit: string; to: string }[]): Promise<void> {
    const { keys, view } = this.#cluster;
    const kept = new Set(moves.map(({ unit, to }) => `${unit}/${to}`));
    const unused = [...this.#asked].filter(
      ([name, request]) => !kept.has(name) && storedFor(view, request) !== undefined,
    );
    await this.#write(unused.map(([name]) => deleteOp(keys.of("successor", name))));
  }

  /** Returns the revision of the last transaction, or 0 if there was none. */
  async #write(ops: readonly RequestOp[]): Promise<number> {
    const { store } = this.#cluster;
    const writes = ops.map((op) => ({ compare: [], success: [op] }));
    let revision = 0;
    for (const part of transactions(writes, undefined, txnOpsMax(store))) {
      ({ revision } = await store.txn({ compare: [], success: nested(part) }));
    }
    return revision;
  }
}

/** Resolves once a condition is met, or the signal aborts. */
async function untilViewShows(
  view: ClusterView,
  isMet: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  if (isMet()) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = view.onChange(() => {
    if (isMet()) resolve();
  });
  signal.addEventListener("abort", () => resolve());
  await promise.finally(stop);
}
