// The harm that a request can do. The cluster does none that the request does not name.

/** The kind of harm: data is lost, access is opened, or requested work is left undone. */
export type ConsequenceClass = "loses-data" | "opens-access" | "leaves-undone";

/** A harm that a request would do. It is refused until its `accept` has the name or the code. */
export interface Consequence {
  /** Its code and its subject, such as `second-writer:db`. */
  readonly name: string;
  /** The cause, such as `second-writer`. Later releases may add others. */
  readonly code: string;
  readonly class: ConsequenceClass;
  /** A text for people, which may change. */
  readonly message: string;
  /** A way to avoid it. */
  readonly hint?: string;
}

/** A request that may have consequences. */
export interface Acceptance {
  /** The consequences that the caller accepts, by name. A code accepts all that have it. */
  readonly accept?: readonly string[];
}
