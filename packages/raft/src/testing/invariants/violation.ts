/**
 * Thrown if a simulation violates a Raft invariant.
 *
 * @example
 * ```ts
 * try { simulate({ seed }); } catch (error) {
 *   if (error instanceof InvariantViolation) console.log(error.invariant, "is broken by seed", seed);
 * }
 * ```
 */
export class InvariantViolation extends Error {
  /** The invariant's name, as listed in `Invariants`. */
  readonly invariant: string;

  constructor(invariant: string, detail: string) {
    super(`${invariant}: ${detail}`);
    this.name = "InvariantViolation";
    this.invariant = invariant;
  }
}

/** Stops the run. */
export function violated(invariant: string, detail: string): never {
  throw new InvariantViolation(invariant, detail);
}
