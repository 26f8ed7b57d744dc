import { sleep } from "@flotilla/internal";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KvError, type StatusName } from "../api/errors.js";
import type { KeyValuePair } from "../api/types.js";
import { untilAny } from "../client/abort.js";
import type { CallOptions, KeyValue } from "../client/key-value.js";
import { rangeAll } from "../client/range-all.js";
import { keyOf } from "../client/values.js";
import { WATCH_MAP_OPTIONS } from "../known-options.js";

/** The pause before the keys are read again. It doubles while attempts fail in quick succession. */
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 5_000;

/** The failures that a later attempt can overcome. `OutOfRange` is a compacted or reset history. */
const TEMPORARY: readonly StatusName[] = [
  "Unavailable",
  "DeadlineExceeded",
  "ResourceExhausted",
  "OutOfRange",
];

/** Options of {@link watchMap}. */
export interface WatchMapOptions extends CallOptions {
  /** Called with the cause each time that the keys have to be read again. */
  readonly onRetry?: (error: KvError) => void;
}

/**
 * Yields all pairs under a prefix, and again after each change. Each map is a copy of one revision,
 * and its keys are UTF-8 text without the prefix. A slow consumer gets only the newest map.
 *
 * After a compaction, a reconnection or an outage, it reads the keys again, with a pause of 0.1 to
 * 5 s between attempts. It may then yield an unchanged map. It ends when `signal` aborts, the loop
 * exits or the client is closed.
 *
 * @throws KvError if a retry cannot help, such as `permission-denied`, or `stopped` from a
 * member's `local` store
 * @example
 * ```ts
 * for await (const users of watchMap(kv, "users/", { signal })) {
 *   for (const [id, pair] of users) console.log(id, jsonOf(pair));
 * }
 * ```
 */
export async function* watchMap(
  kv: KeyValue,
  prefix: string,
  options: WatchMapOptions = {},
): AsyncGenerator<ReadonlyMap<string, KeyValuePair>, void, undefined> {
  warnOfUnknownOptions("watchMap", options, WATCH_MAP_OPTIONS);
  let unseen: Pairs | undefined;
  let isFollowing = true;
  let wake = (): void => {};

  // The store is followed in the background, so that no changes queue up behind a slow consumer.
  const exited = new AbortController();
  const ends = [options.signal, kv.closing, exited.signal];
  const following = untilAny(ends, async (signal) => {
    try {
      for await (const pairs of followWithRetries(kv, prefix, signal, options.onRetry)) {
        unseen = pairs;
        wake();
      }
    } finally {
      isFollowing = false;
      wake();
    }
  });
  // A failure is thrown below, when the consumer asks for the next map.
  following.catch(() => {});

  try {
    while (isFollowing && !options.signal?.aborted) {
      if (unseen === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      } else {
        const copy = new Map(unseen);
        unseen = undefined;
        yield copy;
      }
    }
    await following;
  } finally {
    exited.abort();
  }
}

type Pairs = Map<string, KeyValuePair>;

/** Repeats {@link follow} after temporary failures, until the signal aborts. */
async function* followWithRetries(
  kv: KeyValue,
  prefix: string,
  signal: AbortSignal,
  onRetry: WatchMapOptions["onRetry"],
): AsyncGenerator<Pairs> {
  let pauseMs = PAUSE_MS_MIN;
  while (!signal.aborted) {
    let loadedAt: number | undefined;
    try {
      for await (const pairs of follow(kv, prefix, signal)) {
        loadedAt ??= performance.now();
        yield pairs;
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!KvError.is(error) || !isTemporary(error, kv)) throw error;
      onRetry?.(error);
    }

    // A successful read alone is no recovery: its watch may fail at once, every time.
    const wasStable = loadedAt !== undefined && performance.now() - loadedAt > PAUSE_MS_MAX;
    if (wasStable) pauseMs = PAUSE_MS_MIN;
    await sleep(pauseMs, signal);
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
  }
}

/** Tells whether a later attempt can succeed. */
function isTemporary(error: KvError, kv: KeyValue): boolean {
  // A client finds another member, but a member's `local` store, which lacks `closing`, stays stopped.
  if (error.code === "stopped") return kv.closing !== undefined;
  return TEMPORARY.includes(error.status);
}

/** Reads the pairs into a map, applies each batch of changes to it, and yields it after each step. */
async function* follow(kv: KeyValue, prefix: string, signal: AbortSignal): AsyncGenerator<Pairs> {
  const nameOf = (pair: KeyValuePair): string => keyOf(pair).slice(prefix.length);
  const pairs: Pairs = new Map();

  const { revision } = await kv.range(prefix, { prefix: true, countOnly: true, signal });
  for await (const pair of rangeAll(kv, prefix, { prefix: true, revision, signal })) {
    pairs.set(nameOf(pair), pair);
  }
  yield pairs;

  // A resumed watch could not tell that the store was restored from a snapshot in the meantime.
  const watched = { prefix: true, startRevision: revision + 1, resume: false, signal };
  for await (const { events } of kv.watch(prefix, watched)) {
    for (const event of events) {
      if (event.type === "delete") pairs.delete(nameOf(event.kv));
      else pairs.set(nameOf(event.kv), event.kv);
    }
    yield pairs;
  }
}
