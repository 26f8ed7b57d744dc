import type { UnitModel } from "../types.js";
import type { DependencyKind } from "./graph.js";

/** A dependency by which a unit stops with another. */
export type StoppingKind = Extract<DependencyKind, "requires" | "bindsTo" | "requisite" | "partOf">;

/** The dependencies without which a unit cannot start: Requires=, BindsTo= and Requisite=. */
export const NEEDS: readonly StoppingKind[] = ["requires", "bindsTo", "requisite"];

/** The dependencies that propagate a stop to a unit: {@link NEEDS} and PartOf=. */
export const STOPS_WITH: readonly StoppingKind[] = [...NEEDS, "partOf"];

/**
 * Returns the units that a unit's file names in any of these dependency kinds.
 *
 * @example
 * ```ts
 * const { unit } = loadUnit("a.target", parseUnitFile("[Unit]\nRequires=db.service\n"));
 * namedBy(unit, NEEDS); // ["db.service"]
 * ```
 */
export function namedBy(
  { unit }: Pick<UnitModel, "unit">,
  kinds: readonly StoppingKind[],
): readonly string[] {
  return kinds.flatMap((kind) => unit[kind]);
}
