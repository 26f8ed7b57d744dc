import { importOneOff, originSection } from "@flotilla/internal/compose";
import type { OneOff, UnitInfo } from "./api/units.js";

/** Returns the `[Unit]` section that gives a container's unit file these facts. */
export function oneOffSection(facts: OneOff): string[] {
  return originSection(facts);
}

/**
 * Returns the facts of a one-off container, or undefined for any other unit. A unit of an older node lacks
 * the field `oneOff`, and then only one with its `content` tells whether it `hasCopies`.
 */
export function oneOffOf(
  unit: Pick<UnitInfo, "description" | "oneOff"> & { readonly content?: string },
): OneOff | undefined {
  return unit.oneOff ?? importOneOff(unit.description, unit.content);
}
