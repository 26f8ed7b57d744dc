// What bin/flotillad.js runs: it tunes V8 for the start, and loads the daemon from its bundle.
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { crc32 } from "node:zlib";
import { loadBundle } from "@flotilla/internal/code-cache";
import { outdatedNodeError } from "@flotilla/internal/node-version";
import type { Environment } from "./arguments.js";
import type { main } from "./main.js";

// Start-up would grow V8's young generation by 16 MB, which an idle daemon never gives back.
// The limit is not permanent, and --optimize-for-size, --no-opt and --no-sparkplug are not set: each
// saves at most a few more MB, and slows the store's writes by between 6% and 160%.
const START_UP_MS = 3_000;
const GROWTH_AT_START = "--semi-space-growth-factor=1";
const USUAL_GROWTH = "--semi-space-growth-factor=2";

/**
 * By Node's major version, because V8 complains about a flag that it lacks.
 *
 * After each burst of work, V8 would collect the whole heap two or three times. Only the first frees memory.
 */
const LASTING_FLAGS: Readonly<Record<number, readonly string[]>> = {
  26: ["--memory-reducer-gc-count=1"],
};

/** Runs flotillad, and returns its exit code. The first daemon that comes up saves the code cache. */
export async function launch(argv: readonly string[], environment: Environment): Promise<number> {
  const refusal = outdatedNodeError("flotillad");
  if (refusal !== undefined) {
    process.stderr.write(refusal);
    return 1;
  }

  let growth = GROWTH_AT_START;
  setFlagsFromString(growth);
  for (const flag of LASTING_FLAGS[Number.parseInt(process.versions.node, 10)] ?? []) {
    setFlagsFromString(flag);
  }

  const filename = join(import.meta.dirname, "bundle.cjs");
  const bundle = loadBundle<{ main: typeof main }>({
    filename,
    require: createRequire(filename),
    cacheFile: cacheFileIn(import.meta.dirname),
    checksum: crc32,
  });
  setTimeout(() => {
    growth = USUAL_GROWTH;
    setFlagsFromString(growth);
  }, START_UP_MS).unref();

  function saveCache(): void {
    // V8 accepts a cache only under the flags that it was saved with.
    setFlagsFromString(GROWTH_AT_START);
    bundle.saveCache();
    setFlagsFromString(growth);
  }
  return await bundle.exports.main(argv, environment, saveCache);
}

/**
 * The cache is beside the bundle, so it is removed with the installation or the update slot. Returns
 * nothing if the directory is another user's, who could then not delete it.
 */
function cacheFileIn(directory: string): string | undefined {
  const isOwn = statSync(directory).uid === process.getuid?.();
  return isOwn ? join(directory, ".code-cache/flotillad") : undefined;
}
