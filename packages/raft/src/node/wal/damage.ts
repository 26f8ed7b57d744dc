import { RaftError } from "../../index.js";

/** Damage in one of a member's files. */
export interface Damage {
  readonly file: string;
  /** The offset in the file at which it begins. */
  readonly offset: number;
  /** The index of the preceding entry, or of the damaged snapshot. Null if unknown. */
  readonly index: number | null;
  /**
   * `torn`: an interrupted, unacknowledged write at the end of the log, which is truncated.
   * `corrupt`: damage that a crash cannot explain, which is never repaired.
   */
  readonly kind: "torn" | "corrupt";
  readonly what: string;
}

/** Damage as the error with which it is refused. */
export function damageError(damage: Damage): RaftError {
  const { file, offset, index, what } = damage;
  const after = index === null ? "" : `, after index ${index}`;
  return new RaftError("corrupt", `${file}: offset ${offset}${after}: ${what}`, { cause: damage });
}

/** The damage that an error of {@link damageError} tells of; null for any other error. */
export function damageOf(error: unknown): Damage | null {
  if (!RaftError.is(error) || error.code !== "corrupt") return null;
  const cause = error.cause as Partial<Damage> | undefined;
  return typeof cause?.file === "string" ? (cause as Damage) : null;
}

/** How a member takes damage: what is torn is repaired, what is corrupt is refused. */
export function refuseCorrupt(damage: Damage): void {
  if (damage.kind === "corrupt") throw damageError(damage);
}
