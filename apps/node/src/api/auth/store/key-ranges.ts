import type { KeyRange } from "@flotilla/kv";

/** Converts text to the store's form of a key: one character per UTF-8 byte. */
export function storeKey(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/** The reverse of {@link storeKey}. */
export function keyText(key: string): string {
  return Buffer.from(key, "latin1").toString("utf8");
}

/** Returns the range of all keys below a prefix that ends with a slash. */
export function folderRange(prefix: string): KeyRange {
  const from = storeKey(prefix);
  return { from, to: `${from.slice(0, -1)}0` };
}

/** Returns the range of one key. */
export function keyRange(key: string): KeyRange {
  return { from: key, to: `${key}\0` };
}

/** Returns the key if the range is exactly one key. */
export function singleKey({ from, to }: KeyRange): string | undefined {
  return to === `${from}\0` ? from : undefined;
}

/** Whether the two ranges can share a key. */
export function overlaps(a: KeyRange, b: KeyRange): boolean {
  return (a.to === null || a.to > b.from) && (b.to === null || b.to > a.from);
}

/** Whether every key of `inner` is in `outer`. */
export function contains(outer: KeyRange, inner: KeyRange): boolean {
  const endsInside = outer.to === null || (inner.to !== null && inner.to <= outer.to);
  return inner.from >= outer.from && endsInside;
}
