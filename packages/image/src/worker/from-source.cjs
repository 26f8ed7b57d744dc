// Node does not resolve the sources' `.js` imports. When this package runs from its sources (the
// `@flotilla/source` condition, in tests), the worker is bundled first. The built package never
// loads this file.
const { createHash, randomUUID } = require("node:crypto");
const { mkdirSync, renameSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");
const { buildSync } = require("esbuild");

const cache = join(__dirname, "../../node_modules/.cache/from-source");
const bundles = new Map();

/** Bundles a TypeScript program of this package, once per process, and returns the bundle's path. */
module.exports = function bundle(entry) {
  if (bundles.has(entry)) return bundles.get(entry);
  const [{ contents }] = buildSync({
    entryPoints: [entry],
    bundle: true,
    packages: "external",
    // This package has only sources, so it must be in the bundle.
    alias: {
      "@flotilla/internal": require.resolve("@flotilla/internal"),
      "@flotilla/internal/node": require.resolve("@flotilla/internal/node"),
    },
    platform: "node",
    format: "esm",
    target: "node26",
    define: { "import.meta.url": JSON.stringify(pathToFileURL(entry).href) },
    write: false,
  }).outputFiles;
  const path = join(cache, `${createHash("sha256").update(contents).digest("hex")}.mjs`);
  const temporary = join(cache, randomUUID());
  mkdirSync(cache, { recursive: true });
  writeFileSync(temporary, contents);
  // biome-ignore lint/plugin: only tests use this cache, and CommonJS cannot import replaceFile
  renameSync(temporary, path);
  bundles.set(entry, path);
  return path;
};
