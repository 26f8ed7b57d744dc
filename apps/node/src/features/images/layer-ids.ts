import { createHash } from "node:crypto";

/** Returns the ID of a unit's writable layer. */
export const idOf = (unit: string): string =>
  createHash("sha256").update(unit).digest("hex").slice(0, 16);

/** Whether a unit file is a Compose container's, whose layer outlasts its placement. */
export const isCompose = (content: string): boolean => /^\[X-Compose\]$/m.test(content);
