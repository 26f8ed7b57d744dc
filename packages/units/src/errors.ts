/** The codes of {@link UnitsError}. Problems in unit files are diagnostics, not errors. */
export type UnitsErrorCode =
  /** Not a unit name: too long, a forbidden character, an unknown type. */
  | "invalid-name"
  /** An edit that cannot be written as a unit file (a key with `=`, a section that is not there). */
  | "invalid-edit"
  /** Text that is not valid systemd-escape output. */
  | "invalid-escape"
  /** An unclosed quote or an unknown escape sequence. */
  | "invalid-quoting"
  /** An invalid time span, size, boolean or similar value. */
  | "invalid-value"
  /** A well-formed number that is too large. */
  | "out-of-range"
  /** More values than one field of a calendar expression may list. */
  | "too-many-values"
  /** The search for a calendar expression's next elapse hit its iteration limit. */
  | "endless"
  /** A glob that Go's path.Match refuses (ErrBadPattern). */
  | "invalid-pattern";

const BRAND = Symbol.for("@flotilla/units.UnitsError");

/**
 * The error class of `@flotilla/units`. `code` identifies the case, and `hint` suggests a fix.
 *
 * @example
 * ```ts
 * try { parseUnitName(input); } catch (error) {
 *   if (UnitsError.is(error)) console.error(error.message, error.hint);
 * }
 * ```
 */
export class UnitsError extends Error {
  readonly code: UnitsErrorCode;
  readonly hint: string | undefined;
  /** The corrected text, if it is unambiguous. */
  readonly replacement: string | undefined;

  constructor(
    code: UnitsErrorCode,
    message: string,
    options?: { cause?: unknown; hint?: string; replacement?: string },
  ) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "UnitsError";
    this.code = code;
    this.hint = options?.hint;
    this.replacement = options?.replacement;
  }

  /** True for a UnitsError of any copy of this package. */
  static is(error: unknown): error is UnitsError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}
