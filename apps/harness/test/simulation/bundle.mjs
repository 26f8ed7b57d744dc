// Bundles the product from its sources, with its edges replaced, and the simulation itself.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";

const NODE = "apps/node/src";

/** The programs that simulated processes run. These are all the internals that the world calls. */
const PROGRAMS = {
  store: `export { startStore } from "./packages/kv/src/index.ts";`,
  daemon: `export { createNode } from "./${NODE}/daemon/node.ts";
    export { loadConfig } from "./${NODE}/config/load-config.ts";
    export { FEATURE_KINDS } from "./${NODE}/daemon/features.ts";
    export { registryKeys } from "./${NODE}/state/keys.ts";
    export { JobError } from "./${NODE}/job-error.ts";`,
  cli: `export { main } from "./apps/cli/src/main.ts";`,
};

/** The source files that the simulation replaces in the daemon, with their exports. See `edges/`. */
const EDGES = {
  [`${NODE}/store/open-store.ts`]: ["openStore"],
  [`${NODE}/features/images/image-service.ts`]: ["ImageService"],
  [`${NODE}/features/names/name-service.ts`]: ["NameService"],
  "packages/container/src/create-runtime.ts": ["createRuntime"],
  "packages/container/src/image/support.ts": [
    "checkContainerSupport",
    "findInit",
    "hasUserNamespaces",
  ],
  "packages/container/src/standard-pipes.ts": ["openStandardPipes"],
  "packages/network/src/host/host-network.ts": ["HostNetwork"],
  "packages/network/src/host/host-watch.ts": ["HostWatch"],
  "packages/network/src/host/observe.ts": ["observeHost"],
  "packages/network/src/host/probe.ts": ["probePeer", "probePacketSize"],
};

/** Returns an export that calls or constructs the present process's replacement. */
const forwarder = (name) => `export function ${name}(...args) {
  const edge = require("simulation").edges.${name};
  return new.target ? new edge(...args) : edge(...args);
}`;

function productPlugin(sources, edges) {
  return {
    name: "product",
    setup(plugin) {
      // Commander writes to `process`, so it needs the simulated one. Other libraries are shared.
      plugin.onResolve({ filter: /^[^./#]/ }, ({ path }) =>
        /^(@flotilla\/|commander$)/.test(path) ? undefined : { external: true },
      );
      plugin.onLoad({ filter: /\.(awk|pl|\w*sh)$/ }, ({ path }) => ({
        contents: readFileSync(path),
        loader: "text",
      }));
      plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const contents = edges[path.slice(sources.length + 1)]?.map(forwarder).join("\n");
        return contents && { contents, loader: "ts" };
      });
    },
  };
}

/** Writes `main.mjs` and a file for each program to `directory`. `sources` is a checkout's root. */
export async function bundle(sources, directory) {
  const common = { bundle: true, platform: "node", target: "node26", logLevel: "error" };
  const programs = Object.entries(PROGRAMS).map(([name, contents]) =>
    build({
      ...common,
      stdin: { contents, resolveDir: sources },
      outfile: join(directory, `${name}.cjs`),
      conditions: ["@flotilla/source"],
      supported: { "dynamic-import": false },
      define: {
        "import.meta.url": '"file:///flotilla/main.js"',
        "import.meta.dirname": '"/flotilla"',
      },
      plugins: [productPlugin(sources, name === "daemon" ? EDGES : {})],
    }),
  );
  const entryPoints = [join(import.meta.dirname, "main.ts")];
  const main = build({
    ...common,
    entryPoints,
    format: "esm",
    outfile: join(directory, "main.mjs"),
  });
  await Promise.all([...programs, main]);
}
