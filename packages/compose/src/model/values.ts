/** Keys that start with `x-`, with their values as written, after interpolation. */
export interface Extensions {
  readonly [key: `x-${string}`]: unknown;
}

/** A mapping from names to values. */
export type Mapping<T = string> = Readonly<Record<string, T>>;

/** A duration in Go's notation, such as `1m30s`. `parseDuration` converts it to milliseconds. */
export type Duration = string;

/** A number of bytes in decimal digits, such as `"1048576"`. `"-1"` means unlimited. */
export type Bytes = string;
