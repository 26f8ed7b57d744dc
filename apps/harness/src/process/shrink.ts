/** Returns the number of steps after which a scenario fails in the same way, or undefined. */
export type Fails<Scenario> = (scenario: Scenario) => Promise<number | undefined>;

/** How to test a scenario, and how to simplify it other than by removing steps. */
export interface ShrinkOptions<Scenario> {
  readonly fails: Fails<Scenario>;
  /** These are tried first, because they make later runs cheaper. */
  readonly simplerSetups: (scenario: Scenario) => Iterable<Scenario>;
  readonly simplerDetails: (scenario: Scenario) => Iterable<Scenario>;
}

/** Returns a scenario that still fails, and from which no single step can be removed. */
export async function shrinkSteps<Scenario extends { readonly steps: readonly unknown[] }>(
  failing: Scenario,
  { fails, simplerSetups, simplerDetails }: ShrinkOptions<Scenario>,
): Promise<Scenario> {
  let best = failing;

  async function accept(candidate: Scenario): Promise<boolean> {
    const length = await fails(candidate);
    if (length !== undefined) best = { ...candidate, steps: candidate.steps.slice(0, length) };
    return length !== undefined;
  }

  /** After a success, it continues at the same position of the new candidates. */
  async function simplify(candidatesOf: (scenario: Scenario) => Iterable<Scenario>): Promise<void> {
    for (let index = 0; index < [...candidatesOf(best)].length;) {
      if (!(await accept([...candidatesOf(best)][index]!))) index++;
    }
  }

  /** Delta debugging: it removes long runs of steps first. */
  async function removeSteps(size: number): Promise<boolean> {
    const before = best.steps.length;
    for (; size >= 1; size = Math.floor(size / 2)) {
      for (let start = 0; start < best.steps.length;) {
        if (!(await accept({ ...best, steps: best.steps.toSpliced(start, size) }))) start += size;
      }
    }
    return best.steps.length < before;
  }

  await accept(best);
  await simplify(simplerSetups);
  await removeSteps(Math.ceil(best.steps.length / 2));
  await simplify(simplerDetails);
  while (await removeSteps(1));
  return best;
}
