const BRAND = Symbol.for("@flotilla/cloud/CloudError");

/**
 * - `source`: the user data or metadata cannot be read.
 * - `invalid`: the input is wrong or does not fit this machine. Nothing was changed.
 * - `failed`: a change or a command failed. Applying again continues the work.
 */
export type CloudErrorCode = "source" | "invalid" | "failed";

/** The error of this package. */
export class CloudError extends Error {
  readonly code: CloudErrorCode;
  /** How to fix the cause. */
  readonly hint: string | undefined;

  constructor(
    code: CloudErrorCode,
    message: string,
    options: ErrorOptions & { readonly hint?: string } = {},
  ) {
    super(message, options);
    this.name = "CloudError";
    this.code = code;
    this.hint = options.hint;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** Works across duplicate copies of the package, unlike `instanceof`. */
  static is(error: unknown): error is CloudError {
    return error instanceof Error && BRAND in error;
  }
}
