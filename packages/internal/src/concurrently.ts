/**
 * The number of requests in flight. The store syncs concurrent writes to disk in one batch, but with
 * many more, a node that is short of CPU time answers none of them in time.
 */
const AT_ONCE = 8;

/**
 * Runs `work` for each item, several at a time, starting them in order. After a failure it starts no
 * more, and rejects once those in progress have ended.
 */
export async function concurrently<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  async function lane(): Promise<void> {
    while (next < items.length && failures.length === 0) {
      await work(items[next++]!).catch((error: unknown) => failures.push(error));
    }
  }
  await Promise.all(items.slice(0, AT_ONCE).map(lane));
  if (failures.length > 0) throw failures[0];
}
