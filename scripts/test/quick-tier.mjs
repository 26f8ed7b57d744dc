// The rules that keep `npm test` quick.
import { join } from "node:path";
import { root } from "../run.mjs";
import { importsOf } from "./imports.mjs";
import { DEMO_TEST, SUFFIXES, tierOf } from "./tiers.mjs";

/** A share of the CPU time depends neither on the machine's speed nor on its load. */
const CPU_SHARE_MAX = 0.05;
/** Each real daemon or store of the harness is started by one of these. */
const CLUSTER_FIXTURE = /\/src\/(cluster\/\w+-cluster|process\/real-process)\.ts$/;

const isLimited = (path) => tierOf(path) === "quick" && path !== DEMO_TEST;

/** Returns a problem for each quick test that can start a cluster. `paths` are relative to `directory`. */
export function clusterProblems(paths, directory = root) {
  return paths
    .filter((path) => isLimited(path) && path.startsWith("apps/harness/"))
    .filter((path) => importsOf(join(directory, path)).some((file) => CLUSTER_FIXTURE.test(file)))
    .map((path) => `${path} imports a cluster fixture\nhint: rename it to *${SUFFIXES.cluster}`);
}

/** Returns a problem for each quick test that took too much of a whole run's CPU time. */
export function slownessProblems(files) {
  const total = files.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
  return files
    .filter(({ path, cpuSeconds }) => isLimited(path) && cpuSeconds > total * CPU_SHARE_MAX)
    .map(
      ({ path, cpuSeconds }) =>
        `${path} took ${Math.round(cpuSeconds)} of the quick tier's ${Math.round(total)} CPU seconds, ` +
        `more than ${CPU_SHARE_MAX * 100}%\nhint: rename it to *${SUFFIXES.integration}`,
    );
}
