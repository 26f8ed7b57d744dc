// bin/flotilla.js runs this file. It is built as CommonJS, so it has `require` and `__dirname`.
import { statSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { loadBundle } from "@flotilla/internal/code-cache";
import { outdatedNodeError } from "@flotilla/internal/node-version";
import type { main } from "./main.js";
import type { Environment } from "./options/global-options.js";

/** Each of these has its own cache, because a cache holds the functions that one run has called. */
const FREQUENT_COMMANDS = [
  "ps",
  "exec",
  "run",
  "up",
  "down",
  "logs",
  "build",
  "list-machines",
  "list-unit-files",
  "list-units",
];
/** Built-in modules that the bundle imports at its start, and that few commands use. */
const DEFERRED = /^(?:node:)?(?:child_process|crypto|dns\/promises|https|os|tls|zlib)$/;

function requireOnUse(name: string): unknown {
  if (!DEFERRED.test(name)) return require(name);
  // esbuild copies a module for `import()`, and keeps only its prototype as it is.
  return Object.create(new Proxy({}, { get: (_, key) => require(name)[key] }));
}

/** Loads the CLI from its bundle and V8's code cache, which halves the time to start. */
export async function loadMain(
  argv: readonly string[],
  environment: Environment,
): Promise<typeof main> {
  const refusal = outdatedNodeError("flotilla");
  if (refusal !== undefined) {
    process.stderr.write(refusal);
    return async () => 1;
  }

  const user = process.getuid?.();
  // Without users, a cache cannot be trusted. The bundle needs require() for ES modules, which a flag can turn off.
  if (user === undefined || !process.features.require_module) {
    return (await import("./main.js")).main;
  }
  const bundle = loadBundle<{ main: typeof main }>({
    filename: join(__dirname, "bundle.cjs"),
    require: requireOnUse,
    cacheFile: cacheFileOf(argv, environment, user),
  });
  process.once("exit", bundle.saveCache);
  return bundle.exports.main;
}

/** Returns nothing if the home directory is another user's, as it can be under sudo. */
function cacheFileOf(
  argv: readonly string[],
  { XDG_CACHE_HOME, HOME = "" }: Environment,
  user: number,
): string | undefined {
  const base = XDG_CACHE_HOME || HOME;
  try {
    if (!isAbsolute(base) || statSync(base).uid !== user) return undefined;
  } catch {
    return undefined;
  }
  const command = argv.find((word) => FREQUENT_COMMANDS.includes(word)) ?? "other";
  const name = argv[0] === "docker" ? `docker-${command}` : command;
  return join(XDG_CACHE_HOME || join(HOME, ".cache"), "flotilla", "code", name);
}
