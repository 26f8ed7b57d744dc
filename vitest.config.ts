// The tests of all workspaces in one run, for the tiers that turbo does not run and for a selection of files.
import { join } from "node:path";
import type { ViteUserConfig } from "vitest/config";
import { root, workspaces } from "./scripts/run.mjs";
import { clusterTests, type TestOptions, tests } from "./vitest.base.js";

const HARNESS = "apps/harness";
const SUPERVISOR = "packages/supervisor";
/** These tests saturate the CPUs or the disk and must lose no lease, so each runs alone at the end. */
const SATURATING = ["test/units/floods.full.test.ts", "test/images/large-pull.full.test.ts"];
/**
 * These give the whole host swap space, so they run alone too. A test that exceeds a memory limit
 * would use that space, and swapoff would then fail and kill its processes.
 */
const SWAPPING = {
  [HARNESS]: ["test/fleet/kinds.full.test.ts"],
  [SUPERVISOR]: ["test/swaps.integration.test.ts", "test/conformance/swaps.integration.test.ts"],
};
const EXCLUSIVE = [...SATURATING, ...SWAPPING[HARNESS]];
/** Unlike `maxWorkers: 1`, this holds under the option --maxWorkers. */
const ALONE = { fileParallelism: false, sequence: { groupOrder: 1 } };
const FULL = "**/*.full.test.ts";
/** Tests with real processes wait about as long as they compute, so this many keep two cores busy. */
const WORKERS = 4;

/** All projects have the repository as their root, so that they share the cache of transformed sources. */
function project(name: string, folder: string, { exclude = [], ...options }: TestOptions = {}) {
  const dir = join(root, folder);
  const config = tests({
    name,
    dir,
    maxWorkers: WORKERS,
    provide: { workspace: dir },
    ...options,
  });
  config.test?.exclude?.push(...exclude);
  // Otherwise vitest would add the root's patterns, and run a file in several projects.
  return { ...config, extends: false };
}

const projects: ViteUserConfig[] = [
  // Longer scenarios compete for the CPUs, so their leases and time limits are longer.
  project("clusters, full", HARNESS, { ...clusterTests(2), include: [FULL], exclude: EXCLUSIVE }),
  project("clusters", HARNESS, { ...clusterTests(), exclude: [FULL] }),
  project(SUPERVISOR, SUPERVISOR, { exclude: SWAPPING[SUPERVISOR] }),
  ...workspaces
    .filter((folder) => folder !== HARNESS && folder !== SUPERVISOR)
    .map((folder) => project(folder, folder)),
  project("clusters, exclusive", HARNESS, { ...clusterTests(), ...ALONE, include: EXCLUSIVE }),
  project("swap space", SUPERVISOR, { ...ALONE, include: SWAPPING[SUPERVISOR] }),
];

export default tests({ projects });
