import { createHash } from "node:crypto";

/** Returns the ID of a unit's writable layer. */
export const idOf = (unit: string): string =>
  createHash("sha256").update(unit).digest("hex").slice(0, 16);
