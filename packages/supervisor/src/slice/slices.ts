import type { UnitName } from "@flotilla/units";
import type { UnitSettings } from "../settings/unit-settings.js";

/** The slice that all others are in. */
const ROOT = "-.slice";

/** Returns a unit's direct slice (systemd.slice(5)), or undefined if it has none. */
export function sliceOf(name: UnitName, settings: UnitSettings): string | undefined {
  if (name.type === "slice") return slicesAround(name.name).at(-2);
  if (!/^(?:service|mount|swap)$/.test(name.type)) return undefined;
  const slice = settings.last("Service", "Slice") ?? "system.slice";
  return slice === ROOT ? undefined : slice;
}

/** A slice and those around it, outermost first: `a-b.slice` is in `a.slice`. */
export function slicesAround(slice: string): readonly string[] {
  if (slice === ROOT) return [];
  const parts = slice.replace(/\.slice$/, "").split("-");
  return parts.map((_, index) => `${parts.slice(0, index + 1).join("-")}.slice`);
}
