import type { Prefetch } from "../store/turns.js";
import { ELEMENT_BYTES, PAGE_BYTES, PAGE_HEADER_BYTES } from "./format.js";

/** Elements processed per layout step, which takes well under a millisecond. */
const ELEMENTS_PER_STEP = 2000;

/** A bucket's entries, sorted by key. They must not change during layout and writing. */
export interface SortedEntries {
  readonly size: number;
  keyLength(at: number): number;
  valueLength(at: number): number;
  key(at: number): Uint8Array;
  value(at: number): Uint8Array;
  /** Returns a prefetch to await before reading entries [from, to), if they may be on disk. */
  ahead?(from: number, to: number): Prefetch | undefined;
}

/** One level of a bucket's B+tree: each page's first element and page ID. */
export interface PageLevel {
  readonly firsts: readonly number[];
  readonly ids: readonly number[];
  /** Total number of elements on this level. */
  readonly size: number;
}

/** The page layout of a bucket. */
export interface BucketLayout {
  readonly name: string;
  readonly entries: SortedEntries;
  /** Leaves first; each further level's elements are the pages of the one before. */
  readonly levels: readonly PageLevel[];
  readonly root: number;
  /** The first page ID after this bucket. */
  readonly end: number;
}

/**
 * Assigns entries to pages in steps, using only their lengths. The first pages of a file point to
 * the others, so the layout must be complete before the file can be written sequentially.
 */
export function* layOutBucket(
  name: string,
  entries: SortedEntries,
  firstPage: number,
): Generator<void, BucketLayout, undefined> {
  const length = (at: number): number => entries.keyLength(at) + entries.valueLength(at);
  let { level, end } = yield* packPages(entries.size, length, firstPage);
  const levels = [level];
  // A page's key is that of the first entry below it. `starts` holds those entries' indexes.
  let starts: readonly number[] = level.firsts;
  while (level.ids.length > 1) {
    const under = starts;
    const keyLength = (at: number): number => entries.keyLength(under[at]!);
    ({ level, end } = yield* packPages(level.ids.length, keyLength, end));
    levels.push(level);
    starts = level.firsts.map((first) => under[first]!);
  }
  return { name, entries, levels, root: level.ids[0]!, end };
}

/** Fills pages in order. An oversized element gets its own page, with overflow pages. */
function* packPages(
  size: number,
  length: (at: number) => number,
  firstPage: number,
): Generator<void, { readonly level: PageLevel; readonly end: number }, undefined> {
  const firsts = [0];
  const ids = [firstPage];
  let end = firstPage;
  let used = PAGE_HEADER_BYTES;
  for (let at = 0; at < size; at++) {
    const bytes = ELEMENT_BYTES + length(at);
    if (used > PAGE_HEADER_BYTES && used + bytes > PAGE_BYTES) {
      end += pagesFor(used);
      firsts.push(at);
      ids.push(end);
      used = PAGE_HEADER_BYTES;
    }
    used += bytes;
    if (at % ELEMENTS_PER_STEP === ELEMENTS_PER_STEP - 1) yield;
  }
  return { level: { firsts, ids, size }, end: end + pagesFor(used) };
}

export function pagesFor(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES);
}
