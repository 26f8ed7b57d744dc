/** The codes of {@link SupervisorError}. A failing service is a job result, not an error. */
export type SupervisorErrorCode =
  /** No unit of that name is loaded. */
  | "not-found"
  /** The unit's file has errors; the message carries the first, `UnitStatus.diagnostics` all. */
  | "bad-setting"
  /** The name is not a valid unit name. */
  | "invalid-name"
  /**
   * The unit cannot be run (a scope, a template, …), or a required package or program is missing.
   */
  | "unsupported"
  /** The jobs form an ordering cycle in which no job can be dropped. */
  | "cycle"
  /**
   * A unit would have to both start and stop, or a mount or swap to unload is in use. With
   * `connectSystemd`, also: systemd already has another unit of that name.
   */
  | "conflict"
  /**
   * The unit has RefuseManualStart= or RefuseManualStop=, or does not support the request, such as
   * a reload.
   */
  | "refused"
  /** Too many requests are queued for systemd (`connectSystemd` only). Retry later. */
  | "overloaded"
  /** `shutdown()` has begun. */
  | "stopped";

const BRAND = Symbol.for("@flotilla/supervisor.SupervisorError");

/**
 * The error class of `@flotilla/supervisor`. `code` identifies the case.
 *
 * @example
 * ```ts
 * try { await supervisor.start("web.service"); } catch (error) {
 *   if (SupervisorError.is(error) && error.code === "not-found") console.error("load it first");
 * }
 * ```
 */
export class SupervisorError extends Error {
  readonly code: SupervisorErrorCode;

  constructor(code: SupervisorErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
    this.name = "SupervisorError";
    this.code = code;
  }

  /** True for a SupervisorError of any copy of this package. */
  static is(error: unknown): error is SupervisorError {
    return typeof error === "object" && error !== null && BRAND in error;
  }
}

/** Creates the error for unloading a mount or swap that is in use. */
export function stillInUse(unit: string): SupervisorError {
  return new SupervisorError("conflict", `${unit} is in use and stays active`);
}
