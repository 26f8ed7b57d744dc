/**
 * A list of values that a feature accepts from the features which need it. The owner exports the point
 * from its index.ts, so each contributor imports the owner, and the test of layers sees the dependency.
 */
export class ExtensionPoint<Value> {
  /** Returns an entry for the `contributions` of a feature. */
  contribute(value: Value): Contribution {
    return { point: this, value };
  }
}

/** One feature's value for an extension point of another. */
export interface Contribution {
  readonly point: ExtensionPoint<unknown>;
  readonly value: unknown;
}

/** The contributions of all features, as the owner of an extension point gets them. */
export interface Contributed {
  /**
   * Returns the values for a point, in the order in which their features open. Contributors open after
   * the owner, so keep the list and do not copy it. It is complete before any hook runs or feature starts.
   */
  to<Value>(point: ExtensionPoint<Value>): readonly Value[];
}
