import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { KeyValuePair } from "../api/types.js";
import type { BytesLike, CallOptions, KeyValue } from "../client/key-value.js";
import { CALL_OPTIONS, SESSION_OPTIONS } from "../known-options.js";
import { Holding, obtain } from "./holding.js";
import { firstOf, queueOf, untilCompacted } from "./queue.js";
import type { SessionOptions } from "./session.js";
import { put, transaction } from "./transaction.js";

/**
 * Leadership won by {@link campaign}. It lasts until `lost` aborts or it is resigned.
 *
 * @example
 * ```ts
 * if (!(await leadership.proclaim("10.0.0.7:8080"))) throw new Error("another candidate leads");
 * ```
 */
export class Leadership extends Holding implements AsyncDisposable {
  /** Updates the leader's value. Resolves to false if leadership was lost. */
  async proclaim(value: BytesLike, options?: CallOptions): Promise<boolean> {
    warnOfUnknownOptions("Leadership.proclaim", options, CALL_OPTIONS);
    const { lease } = this.session;
    const { succeeded } = await transaction(this.kv)
      .when(this.guard())
      .do(put(this.place.key, value, { lease }))
      .commit(options);
    return succeeded;
  }

  /** Gives up leadership to the next candidate. */
  async resign(): Promise<void> {
    await this.giveUp();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.resign();
  }
}

/**
 * Joins an election and waits to win it. The candidate with the oldest key leads. It is compatible
 * with `etcdctl elect` and etcd's Go client.
 *
 * @throws KvError or the signal's reason, after withdrawing the candidate
 *
 * @example
 * ```ts
 * await using leadership = await campaign(kv, "jobs/leader", "10.0.0.7", { ttl: 5 });
 * await work({ signal: leadership.lost, guard: leadership.guard() });
 * ```
 */
export async function campaign(
  kv: KeyValue,
  name: string,
  value: BytesLike,
  options: SessionOptions = {},
): Promise<Leadership> {
  warnOfUnknownOptions("campaign", options, SESSION_OPTIONS);
  return new Leadership(await obtain(kv, name, value, options));
}

/**
 * Returns the current leader, or null.
 *
 * @example
 * ```ts
 * const leader = await leaderOf(kv, "jobs/leader");
 * console.log(leader === null ? "nobody" : Buffer.from(leader.value).toString());
 * ```
 */
export async function leaderOf(
  kv: KeyValue,
  name: string,
  options: CallOptions = {},
): Promise<KeyValuePair | null> {
  warnOfUnknownOptions("leaderOf", options, CALL_OPTIONS);
  return (await firstOf(kv, name, options)).first;
}

/**
 * Yields the current leader and then each change of leader or value, with null while there is no
 * leader. A short-lived leader may be skipped. Ends when `signal` aborts.
 *
 * @example
 * ```ts
 * for await (const leader of observe(kv, "jobs/leader", { signal })) redirectTo(leader?.value);
 * ```
 */
export async function* observe(
  kv: KeyValue,
  name: string,
  options: CallOptions = {},
): AsyncGenerator<KeyValuePair | null, void, undefined> {
  warnOfUnknownOptions("observe", options, CALL_OPTIONS);
  try {
    yield* leadersOf(kv, name, options);
  } catch (error) {
    if (options.signal?.aborted !== true) throw error;
  }
}

async function* leadersOf(
  kv: KeyValue,
  name: string,
  options: CallOptions,
): AsyncGenerator<KeyValuePair | null, void, undefined> {
  let { first, revision } = await firstOf(kv, name, options);
  yield first;
  for (let isOver = false; !isOver;) {
    const watched = { prefix: true, startRevision: revision + 1, ...options };
    isOver = true;
    for await (const batch of untilCompacted(kv.watch(queueOf(name), watched))) {
      if (batch === null) isOver = false;
      else if (batch.events.length === 0 || batch.revision <= revision) continue;
      const next = await firstOf(kv, name, options);
      revision = next.revision;
      if (next.first?.modRevision === first?.modRevision) continue;
      first = next.first;
      yield first;
    }
  }
}
