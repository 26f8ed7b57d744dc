import { closest as findClosest } from "@flotilla/internal/options";

/**
 * Returns the candidate that the user probably meant. It prefers a match in another case, then the
 * shortest candidate that extends a text of at least four characters, then the nearest within an
 * edit distance of a third of the length (counting transpositions).
 *
 * @example
 * ```ts
 * closest("Restrat", ["Restart", "Nice"]); // "Restart"
 * ```
 */
export function closest(word: string, candidates: Iterable<string>): string | undefined {
  return findClosest(word, candidates);
}
