const BRAND = Symbol.for("@flotilla/cloud/ProviderError");

/**
 * - `quota`: the account may have no more servers.
 * - `rate-limit`: too many calls; see {@link ProviderError.retryAfterMs}.
 * - `authentication`: the credentials are wrong, have expired or lack a permission.
 * - `invalid`: a setting or argument is wrong, such as an unknown image.
 * - `unavailable`: no usable answer. This is the only code after which the call may have had an effect.
 */
export type ProviderErrorCode =
  "quota" | "rate-limit" | "authentication" | "invalid" | "unavailable";

/** The options of {@link ProviderError}. */
export interface ProviderErrorOptions extends ErrorOptions {
  readonly hint?: string | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** The error of a provider's call. Its message contains no credentials and no user data. */
export class ProviderError extends Error {
  readonly code: ProviderErrorCode;
  /** How to fix the cause. */
  readonly hint: string | undefined;
  /** The time that the provider asks callers to wait. */
  readonly retryAfterMs: number | undefined;

  constructor(code: ProviderErrorCode, message: string, options: ProviderErrorOptions = {}) {
    super(message, options);
    this.name = "ProviderError";
    this.code = code;
    this.hint = options.hint;
    this.retryAfterMs = options.retryAfterMs;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** Works across duplicate copies of the package, unlike `instanceof`. */
  static is(error: unknown): error is ProviderError {
    return error instanceof Error && BRAND in error;
  }
}
