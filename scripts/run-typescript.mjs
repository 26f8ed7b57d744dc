// Runs a TypeScript program of a workspace, from its folder:
//   node ../../scripts/run-typescript.mjs FILE [ARGUMENT…]
// Node does not resolve the sources' `.js` imports, so tsup bundles them first. The bundle lies in
// the workspace, where its dependencies are found; siblings are used as they were built.
import { mkdtemp, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "tsup";

const [file] = process.argv.splice(2, 1);
const outDir = await mkdtemp(join(process.cwd(), ".run-"));
try {
  await build({
    config: false,
    silent: true,
    entry: { main: resolve(file) },
    format: "esm",
    target: "node26",
    platform: "node",
    outDir,
    outExtension: () => ({ js: ".mjs" }),
    sourcemap: "inline",
    // As packages are built: what a benchmark measures is what users get.
    minifySyntax: true,
    clean: false,
    dts: false,
  });
  await import(pathToFileURL(join(outDir, "main.mjs")).href);
} finally {
  await rm(outDir, { recursive: true, force: true });
}
