// A campaign repeats one scenario with many seeds, faults or rounds. The test commands pass its settings in
// the environment, and record a file that imports this module for one depth and one seed.

/** True with `--depth=full`, as in nightly runs. Otherwise a campaign runs a sample. */
const isFull = (): boolean => process.env["TEST_DEPTH"] === "full";

let seed: number | undefined;

/** Returns the seed of this run's campaigns. Outside the test commands it is `SEED`, or a new one, which it prints. */
export function campaignSeed(): number {
  const given = process.env["SEED"] ?? process.env["TEST_SEED"];
  if (given !== undefined) return Number(given);
  if (seed === undefined) {
    seed = Math.floor(Math.random() * 1e9);
    console.log(`SEED=${seed}`);
  }
  return seed;
}

/** Returns the value for this run's depth. */
export function byDepth<T>(values: { readonly small: T; readonly full: T }): T {
  return isFull() ? values.full : values.small;
}

/**
 * Returns all choices at the full depth, and otherwise one of them. Consecutive positions get
 * consecutive choices, and the seed decides the first.
 */
export function sampleOf<T>(choices: readonly T[], position: number): readonly T[] {
  if (isFull()) return choices;
  const chosen = (position + campaignSeed()) % choices.length;
  return choices.slice(chosen, chosen + 1);
}
