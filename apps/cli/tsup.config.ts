import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { defineConfig, type Options } from "tsup";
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

const UNITS = join(import.meta.dirname, "../../packages/units/src");

/**
 * Imports each name of `@flotilla/units` from its own module. Through the package's index, every
 * command would build the tables of all unit keys.
 */
const directImports: NonNullable<Options["esbuildPlugins"]>[number] = {
  name: "direct-imports",
  setup(build) {
    const index = readFileSync(join(UNITS, "index.ts"), "utf8");
    const namesIn = (list = ""): string[] =>
      list.split(",").flatMap((name) => name.trim().replace(/^type .*/, "") || []);
    const modules = new Map(
      [...index.matchAll(/^export \{([^}]*)\} from "(.*)\.js"/gm)].flatMap(([, list, path]) =>
        namesIn(list).map((name) => [name, join(UNITS, `${path}.ts`)]),
      ),
    );
    const importOf = (name: string): string =>
      `import { ${name} } from ${JSON.stringify(modules.get(name) ?? "@flotilla/units")};`;
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: readFileSync(path, "utf8").replace(
        /^import \{([^}]*)\} from "@flotilla\/units";/gm,
        (_, list: string) => namesIn(list).map(importOf).join(""),
      ),
    }));
  },
};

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
    minifyWhitespace: true,
    esbuildPlugins: [directImports],
    define: { "import.meta.url": "__filename" },
    banner: { js: LIBRARIES.map(licenceOf).join("\n") },
    esbuildOptions(options) {
      options.conditions = ["@flotilla/source"];
      // A cached script cannot call import().
      options.supported = { "dynamic-import": false };
      options.lineLimit = 200;
    },
  },
]);
