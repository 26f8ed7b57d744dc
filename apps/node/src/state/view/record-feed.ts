/** A record as a manager sends it. The key is below the cluster's prefix, and a key alone is a deletion. */
export type FeedRecord =
  | readonly [key: string, createRevision: number, modRevision: number, value: string]
  | readonly [key: string];

/** The changes that bring a worker's view to one revision of the store. */
export interface FeedBatch {
  /** The records replace the whole view. */
  readonly isListing: boolean;
  readonly revision: number;
  readonly records: readonly FeedRecord[];
}

/** The source of a worker's view: the records that it follows, from a manager's view. */
export interface RecordFeed {
  /**
   * Passes on a listing that is no older than `revision()`, and then all changes. A later call may
   * resume without a listing. Rejects when the stream ends.
   * Resolves if no manager serves it, so that the view must follow the store instead.
   */
  follow(
    revision: () => number,
    onBatch: (batch: FeedBatch) => void,
    signal: AbortSignal,
  ): Promise<void>;
  /** Resolves once a manager serves the feed again, or the signal aborts. */
  untilServed(signal: AbortSignal): Promise<void>;
  /** Asks for a batch once the manager's view has reached a revision. */
  sync(revision: number): void;
  /** Replaces the further topics of `owner`. Returns whether the batches so far have covered them. */
  include(owner: string, topics: readonly string[]): boolean;
  /** Whether the batches so far have covered the topics of all owners. */
  readonly isSettled: boolean;
}
