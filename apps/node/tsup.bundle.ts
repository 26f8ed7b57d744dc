// Builds dist/bundle.cjs: the daemon, its workspaces and the libraries of every start, as one script that
// V8 can cache. Names are kept, and a comment names each source file, so stack traces stay readable.
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { transform } from "esbuild";
import type { Options } from "tsup";
import { PROTOBUF_NOTICE } from "../../packages/kv-client/tsup.config.js";
import { oneInitializerName, TEXT_LOADERS, toAscii } from "../../tsup.base.js";

type Plugin = NonNullable<Options["esbuildPlugins"]>[number];

const PACKAGES = join(import.meta.dirname, "../../packages");
/** What is bundled, with its own dependencies. The script stays in memory, so rarer libraries are not. */
const BUNDLED =
  /^(@flotilla\/(?!dashboard)[\w-]+|@bufbuild\/protobuf|@grpc\/grpc-js|commander|dns-packet|pino|semver|valibot)(\/|$)/;
/** grpc-js needs this only for its debugging services. */
const UNUSED = "@grpc/proto-loader";
/** The name of a package, as opposed to a path or a built-in module. */
const PACKAGE_NAME = /^(@[\w-]+\/)?\w[\w.-]*(\/|$)/;

/** Stands for `import.meta.url`. It is outside the modules, because some declare their own `require`. */
const URL_OF_PACKAGE = `function __urlOfPackage(name) {
  return require("node:url").pathToFileURL(name ? require.resolve(name) : __filename).href;
}`;

/** Returns the name of the published library that a source file belongs to, if it is not the daemon's. */
function libraryOf(file: string): string | undefined {
  const [folder] = relative(PACKAGES, file).split("/");
  if (folder === ".." || folder === "internal") return undefined;
  return `@flotilla/${folder}`;
}

/** Lets bundled workspaces find their files and their other dependencies from where they are installed. */
const installedPlaces: Plugin = {
  name: "installed-places",
  setup(build) {
    build.onResolve({ filter: PACKAGE_NAME }, ({ path, importer, kind }) => {
      if (kind === "require-resolve" || path === UNUSED) return { path, external: true };
      const isForLibrary = importer.includes("/node_modules/");
      if (kind === "entry-point" || isForLibrary || BUNDLED.test(path)) return undefined;
      const library = libraryOf(importer);
      if (library === undefined) return { path, external: true, sideEffects: false };
      return { path, namespace: "installed", pluginData: library, sideEffects: false };
    });
    build.onLoad({ filter: /./, namespace: "installed" }, ({ path, pluginData: library }) => ({
      contents: `module.exports = require("node:module").createRequire(require.resolve("${library}"))("${path}");`,
    }));
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const url = `__urlOfPackage("${libraryOf(path) ?? ""}")`;
      const contents = readFileSync(path, "utf8").replaceAll("import.meta.url", url);
      return { loader: "ts", contents };
    });
  },
};

/** Returns the licence of each library that esbuild's comments name. */
function licencesIn(code: string): string[] {
  const comments = code.matchAll(/^\/\/ (\S*node_modules\/((?:@[\w-]+\/)?[\w.-]+))\//gm);
  const names = new Map([...comments].map(([, folder = "", name]) => [folder, name]));
  return [...names].map(([folder, name]) => {
    if (name === "@bufbuild/protobuf") return PROTOBUF_NOTICE;
    const directory = join(import.meta.dirname, folder);
    const file = readdirSync(directory).find((one) => /^licen[sc]e/i.test(one));
    if (file === undefined) throw new Error(`cannot bundle ${name}: it has no licence file`);
    return `/*! ${name}\n${readFileSync(join(directory, file), "utf8")}*/`;
  });
}

/**
 * Removes white space, but not the comments that name the source files. V8 keeps a script's text in
 * memory, and eight bytes for each of its lines.
 */
async function withoutWhitespace(code: string): Promise<string> {
  const marked = code.replace(/^\/\/ (?=\S+\.[cm]?[jt]s$)/gm, "//! ");
  const options = { minifyWhitespace: true, legalComments: "inline", lineLimit: 200 } as const;
  return (await transform(marked, options)).code;
}

export const bundle: Options = {
  entry: { bundle: "src/daemon/main.ts" },
  format: "cjs",
  target: "node26",
  loader: TEXT_LOADERS,
  noExternal: [/./],
  removeNodeProtocol: false,
  minifySyntax: true,
  footer: { js: URL_OF_PACKAGE },
  esbuildPlugins: [installedPlaces],
  plugins: [
    oneInitializerName,
    {
      name: "compact-with-licences",
      renderChunk: async (code) => ({
        code: toAscii([await withoutWhitespace(code), ...licencesIn(code)].join("\n")),
      }),
    },
  ],
  esbuildOptions(options) {
    options.conditions = ["@flotilla/source"];
    // A cached script cannot call import().
    options.supported = { "dynamic-import": false };
  },
};

/** dist/git-deploy.cjs has all of its libraries, because its sandbox has no other file of the installation. */
export const gitProgram: Options = {
  ...bundle,
  entry: { "git-deploy": "src/features/git/program/main.ts" },
  footer: {},
  esbuildPlugins: [],
};

/**
 * The processes that a machine starts for its containers. As ES modules, they take twice as long to load:
 * an import of node:http alone loads Node's copy of undici.
 */
export const childPrograms: Options = {
  ...bundle,
  entry: {
    "image-service": "src/features/images/service/main.ts",
    "name-server": "src/features/names/main.ts",
  },
};
