/** The kinds of {@link UpdateError}. */
export type UpdateErrorCode =
  | "invalid-release"
  | "invalid-key"
  | "no-trusted-key"
  | "bad-signature"
  | "wrong-architecture"
  | "wrong-kind"
  | "downgrade"
  | "old-format"
  | "bad-release"
  | "invalid-window"
  | "busy"
  | "channel"
  | "io";

const BRAND = Symbol.for("@flotilla/update.UpdateError");

/** The error class of this package. */
export class UpdateError extends Error {
  readonly code: UpdateErrorCode;
  /** How to fix the problem. */
  readonly hint: string | undefined;

  constructor(
    code: UpdateErrorCode,
    message: string,
    options: ErrorOptions & { readonly hint?: string } = {},
  ) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "UpdateError";
    this.code = code;
    this.hint = options.hint;
  }

  /** Also recognizes errors from another copy of this package. */
  static is(error: unknown): error is UpdateError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
