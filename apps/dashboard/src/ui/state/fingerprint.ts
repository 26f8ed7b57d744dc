import type { Finding } from "@flotilla/client";

/** Ages and sizes drift while a problem stays the same. */
const DRIFTING = /\b[\d.,]+ ?(?:ms|s|min|h|days?|[KMGT]i?B)\b/g;

/**
 * Returns a short text that changes when a finding does. It is a hash (FNV-1a), because the browser
 * keeps it after a logout.
 */
export function fingerprintOf({ severity, code, where, key, what }: Finding): string {
  const text = JSON.stringify([severity, code, where, key, what.replaceAll(DRIFTING, "")]);
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}
