/** The codes of {@link SupervisorError}. A failing service is a job result, not an error. */
export type SupervisorErrorCode =
  /** No unit of that name is loaded. */
  | "not-found"
  /** The unit's file has errors; the message carries the first, `UnitStatus.diagnostics` all. */
  | "bad-setting"
  /** The name is no unit name. */
  | "invalid-name"
  /** What this supervisor cannot run (scopes, templates, …), or what a package or program is missing for. */
  | "unsupported"
  /** The ordering dependencies of the jobs form a cycle in which no job can be left out. */
  | "cycle"
  /**
   * The jobs contradict each other: a unit would have to start and stop at once. Or a mount or swap that is
   * to be unloaded is in use, and stays. Or (`connectSystemd` alone) systemd has somebody else's unit of that name.
   */
  | "conflict"
  /**
   * RefuseManualStart= or RefuseManualStop= of the unit: it comes and goes with others only. Or a request that
   * is not for this unit, such as a reload of one that has nothing to reload.
   */
  | "refused"
  /** More requests wait for systemd than are kept (`connectSystemd` alone): ask again later. */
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

/** Why a mount or a swap cannot be unloaded. */
export function stillInUse(unit: string): SupervisorError {
  return new SupervisorError("conflict", `${unit} is in use and stays active`);
}
