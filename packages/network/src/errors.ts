/** The kinds of failure that `@flotilla/network` reports. */
export type NetworkErrorCode =
  /** An address, range, port or key is malformed. */
  | "invalid-argument"
  /** A program such as `ip` or `nft` is not installed. */
  | "missing-program"
  /** A program failed or timed out. */
  | "command-failed"
  /** The range overlaps a network that the host already uses. */
  | "range-clash";

/** Options of the {@link NetworkError} constructor. */
export interface NetworkErrorOptions extends ErrorOptions {
  /** What the user can do about the error. */
  readonly hint?: string | undefined;
}

const BRAND = Symbol.for("@flotilla/network.NetworkError");

/** The error class of `@flotilla/network`. */
export class NetworkError extends Error {
  /** The kind of failure. `message` is for people and may change. */
  readonly code: NetworkErrorCode;
  /** What the user can do about the error. */
  readonly hint: string | undefined;

  constructor(code: NetworkErrorCode, message: string, options?: NetworkErrorOptions) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "NetworkError";
    this.code = code;
    this.hint = options?.hint;
  }

  /** Returns true for a NetworkError from any copy of this package. */
  static is(error: unknown): error is NetworkError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
