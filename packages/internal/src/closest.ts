const PREFIX_MIN = 4;

/** Returns the candidate that a mistyped word probably stands for. */
export function closest(word: string, candidates: Iterable<string>): string | undefined {
  const lower = word.toLowerCase();
  let longer: string | undefined;
  let best: string | undefined;
  let bestDistance = Math.min(4, Math.max(1, Math.floor(word.length / 3))) + 1;
  for (const candidate of candidates) {
    const other = candidate.toLowerCase();
    if (other === lower) return candidate;
    if (lower.length >= PREFIX_MIN && other.startsWith(lower)) {
      if (longer === undefined || candidate.length < longer.length) longer = candidate;
    }
    if (Math.abs(other.length - lower.length) >= bestDistance) continue;
    const found = distance(lower, other, bestDistance);
    if (found < bestDistance) {
      best = candidate;
      bestDistance = found;
    }
  }
  return longer ?? best;
}

/** Damerau's distance in its restricted form (optimal string alignment), or at least `limit`. */
function distance(a: string, b: string, limit: number): number {
  let before: number[] = [];
  let last: number[] = [];
  for (let column = 0; column <= b.length; column++) last.push(column);
  for (let row = 1; row <= a.length; row++) {
    const next = [row];
    for (let column = 1; column <= b.length; column++) {
      const cost = a[row - 1] === b[column - 1] ? 0 : 1;
      let value = Math.min(last[column]! + 1, next[column - 1]! + 1, last[column - 1]! + cost);
      const swapped = a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      if (swapped && row > 1 && column > 1) value = Math.min(value, before[column - 2]! + 1);
      next.push(value);
    }
    if (Math.min(...next) >= limit) return limit;
    before = last;
    last = next;
  }
  return last[b.length]!;
}
