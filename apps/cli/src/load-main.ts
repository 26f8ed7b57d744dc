import { createRequire } from "node:module";
import { loadBundle } from "@flotilla/internal/code-cache";
import type { main } from "./main.js";
import type { Environment } from "./options/global-options.js";

// An import of a built-in module evaluates all its lazy exports, which takes milliseconds.
const require = createRequire(import.meta.url);
const fs: typeof import("node:fs") = require("node:fs");
const { isAbsolute, join }: typeof import("node:path") = require("node:path");

/** Each of these has its own cache, because a cache holds the functions that one run has called. */
const FREQUENT_COMMANDS = ["ps", "exec", "run", "up", "down", "logs", "build"];
/** Built-in modules that the bundle imports at its start, and that few commands use. */
const DEFERRED = /^(?:node:)?(?:child_process|crypto|https|os|tls|zlib)$/;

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
  const user = process.getuid?.();
  // Without users, a cache cannot be trusted. The bundle needs require() for ES modules.
  if (user === undefined || !process.features.require_module) {
    return (await import("./main.js")).main;
  }
  const bundle = loadBundle<{ main: typeof main }>({
    filename: join(import.meta.dirname, "bundle.cjs"),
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
    if (!isAbsolute(base) || fs.statSync(base).uid !== user) return undefined;
  } catch {
    return undefined;
  }
  const command = argv.find((word) => FREQUENT_COMMANDS.includes(word)) ?? "other";
  const name = argv[0] === "docker" ? `docker-${command}` : command;
  return join(XDG_CACHE_HOME || join(HOME, ".cache"), "flotilla", "code", name);
}
