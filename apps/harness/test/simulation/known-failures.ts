/**
 * The one list of failures that the product is known to have, by kind. They fail no seed. Remove a kind
 * with the change that fixes it. A kind that ends with `*` stands for all that begin with the rest.
 */
export const KNOWN_FAILURES: readonly string[] = [];

export function isKnown(kind: string): boolean {
  return KNOWN_FAILURES.some((known) =>
    known.endsWith("*") ? kind.startsWith(known.slice(0, -1)) : known === kind,
  );
}
