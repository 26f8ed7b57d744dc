/** A Prometheus-style histogram. */
export class Histogram {
  /** Upper bounds of the buckets, ascending. One extra bucket counts larger values. */
  readonly bounds: readonly number[];
  readonly #counts: Float64Array;
  #sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
  }

  get sum(): number {
    return this.#sum;
  }

  observe(value: number): void {
    let bucket = 0;
    while (bucket < this.bounds.length && value > this.bounds[bucket]!) bucket++;
    this.#counts[bucket]! += 1;
    this.#sum += value;
  }

  /** Returns the cumulative count for each bound, followed by the total. */
  cumulated(): readonly number[] {
    let total = 0;
    return Array.from(this.#counts, (count) => {
      total += count;
      return total;
    });
  }
}

/** Returns `count` bucket bounds, each twice the previous one. */
export function doubling(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, n) => first * 2 ** n);
}
