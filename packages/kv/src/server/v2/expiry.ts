import type { Bytes, TxnRequest } from "@flotilla/kv-client";
import { reportOutcome } from "../../task-listener.js";
import type { Backend } from "../backend.js";
import { dueBefore, pathOfExpiry } from "./layout.js";
import { planRemoval } from "./plan.js";
import { readPath, type TreeStore } from "./tree.js";

/** etcd's interval, in milliseconds. */
const CHECK_MS = 500;
/** Followers wait this much longer. They matter only if the leader does not serve v2. */
const FOLLOWER_DELAY_MS = 2_000;
const BATCH = 500;

/**
 * Removes nodes whose TTL has passed. As in etcd, this goes by the wall clock. Leases would not do:
 * they restart at every election and cannot remove the contents of a directory.
 */
export class NodeExpiry {
  readonly #backend: Backend;
  readonly #store: TreeStore;
  readonly #timer: NodeJS.Timeout;
  #isBusy = false;

  constructor(backend: Backend, store: TreeStore) {
    this.#backend = backend;
    this.#store = store;
    this.#timer = setInterval(() => void this.#check(), CHECK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #check(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    // The next check retries what failed.
    await reportOutcome(this.#backend.onTaskOutcome, "expire v2 keys", this.#expireDue());
    this.#isBusy = false;
  }

  async #expireDue(): Promise<void> {
    const { log, store } = this.#backend;
    const now = Date.now() - (log.isLeader ? 0 : FOLLOWER_DELAY_MS);
    // Reading the state directly keeps an idle check out of the request path.
    const { kvs } = store.range({ ...dueBefore(now), limit: BATCH, keysOnly: true });
    const removals = kvs.map(({ key }) => this.#expire(Uint8Array.from(key), now));
    const failure = (await Promise.allSettled(removals)).find((one) => one.status === "rejected");
    if (failure) throw failure.reason;
  }

  async #expire(entry: Bytes, now: number): Promise<void> {
    const state = await readPath(this.#store, pathOfExpiry(entry), false);
    const node = state.lineage.at(-1);
    const isDue = node?.path === state.path && node.expires !== undefined && node.expires < now;
    const { compare, success }: Omit<TxnRequest, "failure"> = isDue
      ? planRemoval(state, "expire")
      : { compare: [], success: [{ type: "delete", request: { key: entry } }] };
    await this.#store.txn({ compare, success, failure: [] });
  }
}
