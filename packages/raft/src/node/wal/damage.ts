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
  /** A description for messages, such as "this segment is missing". */
  readonly what: string;
}

/** Wraps damage in a `corrupt` error. */
export function damageError(damage: Damage): RaftError {
  const { file, offset, index, what } = damage;
  const after = index === null ? "" : `, after index ${index}`;
  return new RaftError("corrupt", `${file}: offset ${offset}${after}: ${what}`, { cause: damage });
}

/** Extracts the damage from a {@link damageError}. Returns null for other errors. */
export function damageOf(error: unknown): Damage | null {
  if (!RaftError.is(error) || error.code !== "corrupt") return null;
  const cause = error.cause as Partial<Damage> | undefined;
  return typeof cause?.file === "string" ? (cause as Damage) : null;
}

/** A member's damage policy: throw on corruption, and allow a torn tail to be repaired. */
export function refuseCorrupt(damage: Damage): void {
  if (damage.kind === "corrupt") throw damageError(damage);
}
