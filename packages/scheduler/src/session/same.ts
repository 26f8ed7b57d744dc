import type { Job, Machine } from "../types.js";

export function sameMachine(a: Machine, b: Machine): boolean {
  return equal(a, b);
}

/** Jobs are too many to copy. The same object counts as changed, because the caller may have modified it. */
export function sameJob(a: Job, b: Job): boolean {
  return a !== b && equal(a, b);
}

/** Compares plain objects, arrays and maps deeply. The order of a map's entries matters. */
function equal(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (a instanceof Map && b instanceof Map) return equal([...a], [...b]);
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every(
      (key) => Object.hasOwn(b, key) && equal(a[key as keyof typeof a], b[key as keyof typeof b]),
    )
  );
}
