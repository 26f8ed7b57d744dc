import { KvError, type KvErrorCode } from "@flotilla/kv";

/** Refusals that a retry does not fix. */
const PERMANENT: ReadonlySet<KvErrorCode> = new Set<KvErrorCode>([
  "no-space",
  "prefix-quota",
  "permission-denied",
  "too-many-ops",
  "request-too-large",
  "corrupt",
]);

/** Tells whether the store has refused a write, as opposed to being slow or unreachable. */
export function isRefusal(error: unknown): error is KvError {
  return KvError.is(error) && PERMANENT.has(error.code);
}

/** Keys that are tracked at once. */
const KEYS_MAX = 100;
/** A writer that is silent for this long, and for twice its last backoff, has given up. */
const SILENCE_MS = 15_000;
/** The longest backoff of any writer. */
const BACKOFF_MS_MAX = 65_000;

/** A write that the store keeps refusing. */
export interface RefusedWrite {
  readonly key: string;
  readonly code: KvErrorCode;
  readonly message: string;
}

interface Refusal extends RefusedWrite {
  readonly at: number;
  /** The time since the previous refusal of this key. Absent after the first one. */
  readonly backoffMs?: number;
}

/** Tracks the writes that background tasks retry in vain, so that `flotilla doctor` can name them. */
export class RefusedWrites {
  readonly #refusals = new Map<string, Refusal>();
  readonly #now: () => number;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Records the outcome of a write, and passes it on. The key is computed only if it is needed. */
  async observe<T>(keyOf: () => string, write: Promise<T>): Promise<T> {
    try {
      const result = await write;
      if (this.#refusals.size > 0) this.#refusals.delete(keyOf());
      return result;
    } catch (error) {
      if (isRefusal(error)) this.#refused(keyOf(), error);
      throw error;
    }
  }

  /** Returns the writes that were refused more than once and are still being retried. */
  list(): RefusedWrite[] {
    const now = this.#now();
    return [...this.#refusals.values()].filter(
      ({ at, backoffMs }) => backoffMs !== undefined && now - at < SILENCE_MS + 2 * backoffMs,
    );
  }

  #refused(key: string, { code, message }: KvError): void {
    const at = this.#now();
    const backoffMs = at - (this.#refusals.get(key)?.at ?? -Infinity);
    this.#refusals.delete(key);
    this.#refusals.set(key, {
      key,
      code,
      message,
      at,
      ...(backoffMs < BACKOFF_MS_MAX && { backoffMs }),
    });
    const [oldest = ""] = this.#refusals.keys();
    if (this.#refusals.size > KEYS_MAX) this.#refusals.delete(oldest);
  }
}
