// The settings of one run of a test command.
import { readSource } from "./source.mjs";

/** These variables change what tests do, so a result with one of them says nothing about the usual run. */
const OVERRIDES = [
  "CAPTURES",
  "FLEETCTL",
  "FLOOD_DAEMON",
  "FLOOD_SECONDS",
  "FUZZ_RUNS",
  "KILLS",
  "ROUNDS",
  "RUNS",
  "SEED",
  "SEEDS",
  "STEPS",
  "TRIALS",
  "UPDATE",
  "VOLUME_MB",
];

/**
 * Returns the source, the depth and the seed of a run. The default seed follows from the source, so it rotates with each
 * change and stays the same when a run resumes. `whyUnrecorded` is set if the run's results cannot count.
 */
export function describeRun({ depth, seed }) {
  const source = readSource();
  const seedOfSource = source === undefined ? 0 : Number.parseInt(source.hash.slice(0, 7), 16);
  return {
    source,
    depth,
    seed: Number(seed ?? seedOfSource),
    whyUnrecorded: whyUnrecorded(source),
  };
}

/** Prints what a reader needs to repeat or resume a long run. */
export function announceRun({ source, depth, seed, whyUnrecorded }) {
  console.log(`… campaigns run with --depth=${depth} --seed=${seed}`);
  if (whyUnrecorded !== undefined) {
    console.log(`… results are not recorded, because ${whyUnrecorded}`);
    return;
  }
  console.log(`… results are recorded for source ${source.hash}; --resume continues this run`);
  const { untracked } = source;
  if (untracked.length > 0) {
    console.log(`… untracked files in this source: ${untracked.length}, such as ${untracked[0]}`);
  }
}

function whyUnrecorded(source) {
  if (source === undefined) return "this folder is not a git checkout";
  const override = OVERRIDES.find((name) => name in process.env);
  return override === undefined ? undefined : `the variable ${override} is set`;
}
