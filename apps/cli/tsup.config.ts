import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

/** Third-party packages in the bundle. Their licences open it. */
const LIBRARIES = ["commander", "yaml"];
/** The imports of everyday commands. turbo.json lists their sources. */
const BUNDLED =
  /^(commander|yaml|@flotilla\/(client|compose(\/convert)?|units(\/node)?|image\/(reference|build\/context)|raft))$/;

function licenceOf(name: string): string {
  const entry = createRequire(import.meta.url).resolve(name);
  const directory = dirname(entry).replace(/[\\/]dist$/, "");
  return `/*! ${name}\n${readFileSync(join(directory, "LICENSE"), "utf8")}*/`;
}

export default defineConfig([
  {
    ...esm({ index: "src/index.ts", main: "src/main.ts", "load-main": "src/load-main.ts" }),
    clean: ["!**/*.d.ts", "!bundle.cjs"],
  },
  // The same program as one script, which load-main.ts runs from V8's code cache.
  {
    entry: { bundle: "src/main.ts" },
    format: "cjs",
    target: "node20",
    noExternal: [BUNDLED],
    external: [/^@flotilla\//],
    minifySyntax: true,
    define: { "import.meta.url": "__filename" },
    banner: { js: LIBRARIES.map(licenceOf).join("\n") },
    esbuildOptions(options) {
      options.conditions = ["@flotilla/source"];
      // A cached script cannot call import().
      options.supported = { "dynamic-import": false };
    },
  },
]);
