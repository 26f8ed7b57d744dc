// A test file's name gives its tier. "Test tiers" in CONTRIBUTING.md says what belongs in each.

/** The suffix of each tier's files. Every other `*.test.ts` is in the tier "quick". */
export const SUFFIXES = {
  integration: ".integration.test.ts",
  cluster: ".cluster.test.ts",
  full: ".full.test.ts",
  vm: ".vm.test.ts",
  manual: ".manual.ts",
};

/** The tiers that run in each of vitest's modes. `npm test` has vitest's default mode. */
const MODES = {
  test: ["quick"],
  integration: ["integration"],
  cluster: ["cluster"],
  full: ["quick", "integration", "cluster", "full"],
};

/** The only quick test that starts a cluster. It may take as long as the demo does. */
export const DEMO_TEST = "apps/harness/test/demo/demo.test.ts";

export function tierOf(path) {
  return Object.keys(SUFFIXES).find((tier) => path.endsWith(SUFFIXES[tier])) ?? "quick";
}

/** Tells whether a file tests only Docker, with which other tests compare Flotilla. */
export function isReference(path) {
  return path.endsWith(`.reference${SUFFIXES.full}`);
}

/** Returns the tiers of a mode, and those whose suffix one of the command line's areas names. */
export function tiersToRun(mode, areas) {
  const isNamed = (tier) => areas.some((area) => area.includes(SUFFIXES[tier]));
  return [...(MODES[mode] ?? MODES.test), ...Object.keys(SUFFIXES).filter(isNamed)];
}

/** Returns the command that runs a tier other than "manual". */
export function commandOf(tier) {
  return tier === "quick" ? "npm test" : `npm run test:${tier}`;
}
