import type { TxnRequest } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { toRange } from "../store/key-range.js";
import type { Limited, LimitState, RequestedKeys } from "./limit-state.js";

/** A prefix's token bucket and watch count on this member. */
interface Traffic {
  /** Available tokens, up to one second's worth. */
  left: number;
  /** Time of the last refill. */
  at: number;
  watches: number;
}

/**
 * Enforces per-prefix request rates and watch counts on one member. A request counts only if its
 * range lies entirely within the prefix: a wider one is not that tenant's.
 */
export class RequestGate {
  readonly #limits: () => LimitState;
  readonly #now: () => number;
  readonly #traffic = new Map<string, Traffic>();

  /** `now` returns monotonic milliseconds. */
  constructor(limits: () => LimitState, now: () => number = () => performance.now()) {
    this.#limits = limits;
    this.#now = now;
  }

  /** Throws KvError `too-many-requests`. */
  admit({ key, rangeEnd }: RequestedKeys): void {
    const limits = this.#limits();
    if (limits.size === 0) return;
    this.#take(limits.over(toRange(key, rangeEnd)));
  }

  /** Counts a transaction as one request for each prefix that contains one of its operations. */
  admitTxn(request: TxnRequest): void {
    const limits = this.#limits();
    if (limits.size > 0) this.#take([...new Set(limitedOf(limits, request))]);
  }

  /** Counts a watch until the returned function is called. Throws KvError `too-many-requests`. */
  openWatch(keys: RequestedKeys): () => void {
    const limits = this.#limits();
    if (limits.size === 0) return nothing;
    const over = limits.over(toRange(keys.key, keys.rangeEnd));
    const traffic = over.map((limited) => this.#of(limited));
    if (over.some(({ limits: { watches = 0 } }, i) => isFull(watches, traffic[i]))) {
      throw new KvError("too-many-requests");
    }
    this.#take(over);
    for (const one of traffic) one.watches++;
    return () => {
      for (const one of traffic) one.watches--;
    };
  }

  #take(over: readonly Limited[]): void {
    const now = this.#now();
    const rated = over.filter(({ limits }) => (limits.requestsPerSecond ?? 0) > 0);
    const traffic = rated.map((limited) => {
      const perSecond = limited.limits.requestsPerSecond ?? 0;
      const one = this.#of(limited);
      one.left = Math.min(perSecond, one.left + ((now - one.at) / 1000) * perSecond);
      one.at = now;
      return one;
    });
    if (traffic.some(({ left }) => left < 1)) throw new KvError("too-many-requests");
    for (const one of traffic) one.left--;
  }

  #of({ range, limits }: Limited): Traffic {
    let traffic = this.#traffic.get(range.from);
    if (traffic === undefined) {
      if (this.#traffic.size >= 2 * this.#limits().size) this.#forgetOld();
      traffic = { left: limits.requestsPerSecond ?? 0, at: this.#now(), watches: 0 };
      this.#traffic.set(range.from, traffic);
    }
    return traffic;
  }

  /** Drops the state of prefixes that no longer have limits. */
  #forgetOld(): void {
    const known = new Set(
      this.#limits()
        .list()
        .map(({ range }) => range.from),
    );
    for (const prefix of this.#traffic.keys()) if (!known.has(prefix)) this.#traffic.delete(prefix);
  }
}

const nothing = (): void => {};

function isFull(watches: number, traffic: Traffic | undefined): boolean {
  return watches > 0 && (traffic?.watches ?? 0) >= watches;
}

function* limitedOf(limits: LimitState, request: TxnRequest): Generator<Limited> {
  for (const op of [...request.success, ...request.failure]) {
    if (op.type === "txn") yield* limitedOf(limits, op.request);
    else
      yield* limits.over(
        toRange(op.request.key, "rangeEnd" in op.request ? op.request.rangeEnd : undefined),
      );
  }
}
