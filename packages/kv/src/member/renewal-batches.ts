import type { LeaseId } from "@flotilla/kv-client";

/** Resolves to the TTL of each lease, in the same order. */
type RenewAll = (ids: readonly LeaseId[]) => Promise<readonly number[]>;

interface Batch {
  readonly ids: LeaseId[];
  readonly ttls: Promise<readonly number[]>;
  readonly settle: (ttls: Promise<readonly number[]>) => void;
}

/** So many IDs fit into a request line. A full batch does not wait. */
const BATCH_MAX = 500;

/**
 * Collects the renewals that arrive while a request is on its way, so a slower leader gets fewer
 * requests. A renewal never shares a request that was sent before it: its holder counts from its own call.
 */
export class RenewalBatches {
  readonly #renewAll: RenewAll;
  #next: Batch | undefined;
  #inFlight = 0;

  constructor(renewAll: RenewAll) {
    this.#renewAll = renewAll;
  }

  /** Resolves to the lease's TTL. */
  async renew(id: LeaseId): Promise<number> {
    this.#next ??= newBatch();
    const { ids, ttls } = this.#next;
    if (!ids.includes(id)) ids.push(id);

    if (this.#inFlight === 0 || ids.length === BATCH_MAX) this.#sendNext();
    return (await ttls)[ids.indexOf(id)]!;
  }

  #sendNext(): void {
    const batch = this.#next;
    if (batch === undefined) return;
    this.#next = undefined;

    this.#inFlight++;
    const ttls = this.#renewAll(batch.ids).finally(() => {
      this.#inFlight--;
      this.#sendNext();
    });
    batch.settle(ttls);
  }
}

function newBatch(): Batch {
  const { promise: ttls, resolve: settle } = Promise.withResolvers<readonly number[]>();
  return { ids: [], ttls, settle };
}
