// Bundles the simulation and runs it. `--help` lists the options.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { setFlagsFromString } from "node:v8";
import { bundle } from "./bundle.mjs";

// Otherwise the garbage collector takes a large share of the time.
setFlagsFromString("--min-semi-space-size=32");
setFlagsFromString("--semi-space-growth-factor=16");
setFlagsFromString("--no-flush-bytecode");
process.env.TZ = "UTC";
const sources = realpathSync(process.env.SOURCES ?? join(import.meta.dirname, "../../../.."));
const directory = mkdtempSync(join(tmpdir(), "flotilla-simulation-"));
try {
  await bundle(sources, directory);
  const { main } = await import(pathToFileURL(join(directory, "main.mjs")));
  process.exitCode = await main(directory, sources);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
