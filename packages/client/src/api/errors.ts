/** The body of every error response. */
export interface ErrorBody {
  readonly error: {
    /** A stable error code in kebab-case. */
    readonly code: string;
    readonly message: string;
    /** A suggestion for fixing the error. */
    readonly hint?: string;
    /** The problems in a rejected unit file, as `file:line:column: severity: message [code]`. */
    readonly diagnostics?: readonly string[];
  };
}
