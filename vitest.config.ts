// The tests of all workspaces in one run, for the tiers that turbo does not run and for a selection of files.
import { join } from "node:path";
import type { ViteUserConfig } from "vitest/config";
import { root, workspaces } from "./scripts/run.mjs";
import { clusterTests, type TestOptions, tests } from "./vitest.base.js";

const HARNESS = "apps/harness";
/** These tests saturate the CPUs or the disk and must lose no lease, so each runs alone at the end. */
const EXCLUSIVE = ["test/units/floods.full.test.ts", "test/images/large-pull.full.test.ts"];
const FULL = "**/*.full.test.ts";
/** Tests with real processes wait about as long as they compute, so this many keep two cores busy. */
const WORKERS = 4;

/** All projects have the repository as their root, so that they share the cache of transformed sources. */
function project(name: string, folder: string, { exclude = [], ...options }: TestOptions = {}) {
  const dir = join(root, folder);
  const config = tests({
    name,
    dir,
    // The root's number applies, which --maxWorkers overrides.
    maxWorkers: 0,
    provide: { workspace: dir },
    ...options,
  });
  config.test?.exclude?.push(...exclude);
  return config;
}

const projects: ViteUserConfig[] = [
  // Longer scenarios compete for the CPUs, so their leases and time limits are longer.
  project("clusters, full", HARNESS, { ...clusterTests(2), include: [FULL], exclude: EXCLUSIVE }),
  project("clusters", HARNESS, { ...clusterTests(), exclude: [FULL] }),
  ...workspaces.filter((folder) => folder !== HARNESS).map((folder) => project(folder, folder)),
  project("clusters, exclusive", HARNESS, {
    ...clusterTests(),
    include: EXCLUSIVE,
    maxWorkers: 1,
    sequence: { groupOrder: 1 },
  }),
];

export default tests({ projects, maxWorkers: WORKERS });
