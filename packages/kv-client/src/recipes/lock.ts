import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { KeyValue } from "../client/key-value.js";
import { SESSION_OPTIONS } from "../known-options.js";
import { Holding, obtain } from "./holding.js";
import type { SessionOptions } from "./session.js";

/**
 * A lock that is held. Use {@link acquireLock}.
 *
 * @example
 * ```ts
 * const lock = await acquireLock(kv, "locks/report");
 * try { await writeReport({ signal: lock.lost, fence: lock.token }); } finally { await lock.release(); }
 * ```
 */
export class Lock extends Holding implements AsyncDisposable {
  /** Releases the lock to the next waiter. */
  async release(): Promise<void> {
    await this.giveUp();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/**
 * Acquires a lock. Waiters get it in arrival order. It is compatible with `etcdctl lock`.
 *
 * @throws KvError or the signal's reason, after leaving the queue
 *
 * @example
 * ```ts
 * await using lock = await acquireLock(kv, "locks/report", { ttl: 10 });
 * const { succeeded } = await transaction(kv).when(lock.guard()).do(put("report", text)).commit();
 * if (!succeeded) throw new Error("the lock was lost meanwhile");
 * ```
 */
export async function acquireLock(
  kv: KeyValue,
  name: string,
  options: SessionOptions = {},
): Promise<Lock> {
  warnOfUnknownOptions("acquireLock", options, SESSION_OPTIONS);
  return new Lock(await obtain(kv, name, "", options));
}
