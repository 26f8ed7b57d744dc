/** A position in a Compose file or an environment file. */
export interface SourceLocation {
  /** The absolute path of the file. */
  readonly file: string;
  /** The line number, starting at 1. */
  readonly line: number;
}

/** The kinds of failure that `@flotilla/compose` reports. */
export type ComposeErrorCode =
  /** An option is not valid, such as a project name or a selected service. */
  | "invalid-argument"
  /** A file does not exist. */
  | "not-found"
  /** A file cannot be read for another reason. */
  | "io"
  /** A file is not well-formed YAML, or an environment file is malformed. */
  | "syntax"
  /** A `${...}` expression is malformed, or a required variable has no value. */
  | "interpolation"
  /** The Compose specification does not define a key. */
  | "unknown-key"
  /** A value has the wrong type or format, or conflicts with another value. */
  | "invalid-value"
  /** A service refers to an undefined service, network, volume, secret or config. */
  | "undefined-reference"
  /** `depends_on`, `extends`, `include` or a YAML alias forms a cycle. */
  | "cycle"
  /** A size, depth or count exceeds its limit. */
  | "too-large"
  /** The file is valid, but Flotilla does not support a feature that it uses. */
  | "unsupported";

/** Options of the {@link ComposeError} constructor. */
export interface ComposeErrorOptions extends ErrorOptions {
  /** What the user can do about the error. */
  readonly hint?: string | undefined;
  /** The position of the cause. The message is prefixed with `FILE:LINE: `. */
  readonly location?: SourceLocation | undefined;
  /** Further lines to print below the message, such as other problems of the same kind. */
  readonly details?: readonly string[] | undefined;
  /** The keys that a conversion has refused. */
  readonly refusals?: readonly Refusal[] | undefined;
}

/** A key that cannot be converted. */
export interface Refusal {
  /** Such as `services.web.pid`. */
  readonly key: string;
  /** The key is Flotilla's own. Otherwise Docker may accept the file. */
  readonly isExtension: boolean;
  readonly message: string;
  readonly hint: string | undefined;
  readonly location: SourceLocation;
}

const BRAND = Symbol.for("@flotilla/compose.ComposeError");

/**
 * The error class of `@flotilla/compose`.
 *
 * @example
 * ```ts
 * if (ComposeError.is(error)) console.error(error.message, error.hint);
 * ```
 */
export class ComposeError extends Error {
  /** The kind of failure. `message` is for people and may change. */
  readonly code: ComposeErrorCode;
  /** What the user can do about the error. */
  readonly hint: string | undefined;
  /** The position of the cause, if it is in a file. */
  readonly location: SourceLocation | undefined;
  /** Further lines to print below the message. */
  readonly details: readonly string[];
  /** The keys that a conversion has refused. Empty for other errors. */
  readonly refusals: readonly Refusal[];

  constructor(code: ComposeErrorCode, message: string, options: ComposeErrorOptions = {}) {
    const { location } = options;
    super(location === undefined ? message : `${formatLocation(location)}: ${message}`, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "ComposeError";
    this.code = code;
    this.hint = options.hint;
    this.location = location;
    this.details = options.details ?? [];
    this.refusals = options.refusals ?? [];
  }

  /** Returns true for a ComposeError from any copy of this package. */
  static is(error: unknown): error is ComposeError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}

/** Formats a location as `FILE:LINE`. */
export function formatLocation({ file, line }: SourceLocation): string {
  return `${file}:${line}`;
}
