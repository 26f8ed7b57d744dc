import { createHash } from "node:crypto";

/** Returns the name of the anonymous volume at a path of a unit's container. */
export function anonymousName(unit: string, destination: string): string {
  const hash = createHash("sha256").update(`${unit}\0${destination}`).digest("hex");
  const stem = unit.replace(/\.service$/, "").replaceAll(/[^\w.-]/g, "-");
  return `anon-${stem.slice(0, 64)}-${hash.slice(0, 12)}`;
}
