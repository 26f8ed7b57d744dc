// What bin/flotillad.js runs: it loads the daemon from its bundle, and tunes V8.
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { outdatedNodeError } from "@flotilla/internal/node-version";
import { loadOwnBundle } from "../own-bundle.js";
import type { Environment } from "./arguments.js";
import type { main } from "./main.js";

/**
 * By Node's major version, because V8 complains about a flag that it lacks. --optimize-for-size, --no-opt and
 * --no-sparkplug are not set: each saves at most a few MB, and slows the store's writes by between 6% and 160%.
 * Higher thresholds for optimization save 5% of a deployment's CPU time, but slow the first 100,000 writes more.
 *
 * Each flag must be safe to change in a running process. Those for parallel collection, for example, are not.
 */
const V8_FLAGS: Readonly<Record<number, readonly string[]>> = {
  26: [
    // After each burst of work, V8 would collect the whole heap twice. Only the first frees memory.
    "--memory-reducer-gc-count=1",
    // Frees the bytecode of functions that did not run for two full collections. An idle daemon takes
    // long to reach the default of six.
    "--bytecode-old-age=2",
  ],
};

/** Runs flotillad, and returns its exit code. The first daemon that comes up saves the code cache. */
export async function launch(argv: readonly string[], environment: Environment): Promise<number> {
  const refusal = outdatedNodeError("flotillad");
  if (refusal !== undefined) {
    process.stderr.write(refusal);
    return 1;
  }

  const filename = join(import.meta.dirname, "bundle.cjs");
  const bundle = loadOwnBundle<{ main: typeof main }>(filename, "flotillad");

  function onStarted(): void {
    bundle.saveCache();
    // Not earlier: under other flags, V8 refuses the bundle's cache and that of Node's own modules.
    for (const flag of V8_FLAGS[Number.parseInt(process.versions.node, 10)] ?? []) {
      setFlagsFromString(flag);
    }
  }
  return await bundle.exports.main(argv, environment, onStarted);
}
