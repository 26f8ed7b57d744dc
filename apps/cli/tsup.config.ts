import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { defineConfig, type Options } from "tsup";
import { esm, oneInitializerName, TEXT_LOADERS, toAscii } from "../../tsup.base.js";

/** Third-party packages in the bundle. Their licences open it. */
const LIBRARIES = ["commander", "valibot", "yaml"];
/** The imports of everyday commands. */
const BUNDLED =
  /^(commander|yaml|@flotilla\/((client|compose|internal|deploy)(\/.*)?|units(\/node|\/internal)?|image\/(reference|build\/context|internal\/build-context)|raft))$/;

function licenceOf(name: string): string {
  const entry = createRequire(import.meta.url).resolve(name);
  const directory = dirname(entry).replace(/[\\/]dist$/, "");
  const file = readdirSync(directory).find((one) => one.startsWith("LICENSE")) ?? "LICENSE";
  return `/*! ${name}\n${readFileSync(join(directory, file), "utf8")}*/`;
}

const PACKAGES = join(import.meta.dirname, "../../packages");

function namesIn(list = ""): string[] {
  return list.split(",").flatMap((name) => name.trim().replace(/^type .*/, "") || []);
}

/** Returns the module of each name that an index exports, if its path matches `wanted`. */
function modulesOf(index: string, wanted = /./): Map<string, string> {
  const file = join(PACKAGES, index);
  const exports = readFileSync(file, "utf8").matchAll(/^export \{([^}]*)\} from "(.*)\.js"/gm);
  return new Map(
    [...exports]
      .filter(([, , path = ""]) => wanted.test(path))
      .flatMap(([, list, path]) =>
        namesIn(list).map((name) => [name, join(file, `../${path}.ts`)]),
      ),
  );
}

/**
 * Imports names from their own modules. Through the packages' indexes, every command would build the
 * tables of all unit keys, `run` would load the registry client, and `ps` the converter and the builder.
 */
const directImports: NonNullable<Options["esbuildPlugins"]>[number] = {
  name: "direct-imports",
  setup(build) {
    const modules: Record<string, Map<string, string>> = {
      "@flotilla/deploy": modulesOf("deploy/src/index.ts"),
      "@flotilla/deploy/internal/units": modulesOf("deploy/src/units.ts"),
      "@flotilla/deploy/internal": modulesOf("deploy/src/internal.ts"),
      "@flotilla/deploy/internal/light": modulesOf("deploy/src/light.ts"),
      "@flotilla/client/internal": modulesOf("client/src/internal.ts"),
      "@flotilla/compose/internal": modulesOf("compose/src/internal.ts"),
      "@flotilla/units": modulesOf("units/src/index.ts"),
      "@flotilla/units/internal": modulesOf("units/src/internal.ts"),
      "@flotilla/image/registry": modulesOf("image/src/registry/index.ts", /docker-config/),
      "@flotilla/image/internal/registry": modulesOf(
        "image/src/registry/internal.ts",
        /docker-config/,
      ),
    };
    const rewrite = (statement: string, list: string, from: string): string => {
      const known = modules[from];
      if (known === undefined) return statement;
      return namesIn(list)
        .map((name) => `import { ${name} } from ${JSON.stringify(known.get(name) ?? from)};`)
        .join("");
    };
    const imports = /^import \{([^}]*)\} from "(@flotilla\/[^"]*)";/gm;
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: toAscii(readFileSync(path, "utf8")).replace(imports, rewrite),
    }));
  },
};

export default defineConfig([
  {
    ...esm({ index: "src/index.ts", main: "src/main.ts" }),
    clean: ["!**/*.d.ts", "!*.cjs"],
  },
  // The loader is CommonJS, so that a command does not wait for Node's ES module loader.
  {
    entry: ["src/load-main.ts"],
    format: "cjs",
    target: "node26",
    external: ["./main.js"],
    esbuildOptions(options) {
      options.conditions = ["@flotilla/source"];
    },
  },
  // The same program as one script, which load-main.ts runs from V8's code cache.
  {
    entry: { bundle: "src/main.ts" },
    format: "cjs",
    target: "node26",
    loader: TEXT_LOADERS,
    noExternal: [BUNDLED],
    external: [/^@flotilla\//],
    minifySyntax: true,
    minifyWhitespace: true,
    esbuildPlugins: [directImports],
    plugins: [oneInitializerName],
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
