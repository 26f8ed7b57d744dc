/**
 * Returns the largest limit under which lists of these sizes have at most `total` items together. A small
 * list leaves the rest of its share to the others. Infinity if all fit.
 */
export function fairShare(sizes: readonly number[], total: number): number {
  let left = total;
  for (const [index, size] of sizes.toSorted((a, b) => a - b).entries()) {
    const share = Math.floor(left / (sizes.length - index));
    if (size > share) return Math.max(1, share);
    left -= size;
  }
  return Infinity;
}
