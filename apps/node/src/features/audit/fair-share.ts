/**
 * Chooses `count` items to remove from a list that is sorted newest first. It takes the oldest items of the
 * shares that have the most, so a share loses nothing while another is larger.
 */
export function excess<T>(items: readonly T[], count: number, shareOf: (item: T) => string): T[] {
  const sizes = new Map<string, number>();
  const ranked = items.map((item, position) => {
    const share = shareOf(item);
    const rank = sizes.get(share) ?? 0;
    sizes.set(share, rank + 1);
    return { item, rank, position };
  });
  ranked.sort((a, b) => b.rank - a.rank || b.position - a.position);
  return ranked.slice(0, Math.max(0, count)).map(({ item }) => item);
}
