import { createRequire } from "node:module";
import type { main } from "./main.js";
import type { Environment } from "./options/global-options.js";

// An import of a built-in module evaluates all its lazy exports, which takes milliseconds.
const require = createRequire(import.meta.url);
const fs: typeof import("node:fs") = require("node:fs");
const { dirname, isAbsolute, join }: typeof import("node:path") = require("node:path");
const { Script }: typeof import("node:vm") = require("node:vm");

/** Each of these has its own cache, because a cache holds the functions that one run has called. */
const FREQUENT_COMMANDS = ["ps", "exec", "run", "up", "down", "logs", "build"];
/** Built-in modules that the bundle imports at its start, and that few commands use. */
const DEFERRED = /^(?:node:)?(?:child_process|crypto|https|os|tls|zlib)$/;

function requireOnUse(name: string): unknown {
  if (!DEFERRED.test(name)) return require(name);
  // esbuild copies a module for `import()`, and keeps only its prototype as it is.
  return Object.create(new Proxy({}, { get: (_, key) => require(name)[key] }));
}

/**
 * Loads the CLI from its bundle and V8's code cache, which halves the time to start. Node's own
 * compile cache needs Node 22, and leaves the cost of loading a hundred modules.
 */
export async function loadMain(
  argv: readonly string[],
  environment: Environment,
): Promise<typeof main> {
  const user = process.getuid?.();
  // Without users, a cache cannot be trusted. The bundle needs require() for ES modules.
  if (user === undefined || !process.features.require_module) {
    return (await import("./main.js")).main;
  }
  const filename = join(import.meta.dirname, "bundle.cjs");
  const { ino, size, ctimeMs } = fs.statSync(filename);
  // V8 compares only the length of the source.
  const stamp = Buffer.from(`${process.version} ${ino} ${size} ${ctimeMs}\n`);
  const cache = cacheFileOf(argv, environment, user);
  const cachedData = cache === undefined ? undefined : readCache(cache, stamp, user);
  const source = `(function (module, require, __filename) {${fs.readFileSync(filename, "utf8")}\n})`;
  const script = new Script(source, { filename, cachedData });
  if (cache !== undefined && script.cachedDataRejected !== false) {
    process.once("exit", () => writeCache(cache, [stamp, script.createCachedData()]));
  }
  const module = { exports: {} as { main: typeof main } };
  script.runInThisContext()(module, requireOnUse, filename);
  return module.exports.main;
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

/** The file is executed, so it counts only if no other user can have written it. */
function readCache(file: string, stamp: Buffer, user: number): Buffer | undefined {
  try {
    const descriptor = fs.openSync(file, "r");
    try {
      const { uid, mode } = fs.fstatSync(descriptor);
      if (uid !== user || (mode & 0o077) !== 0) return undefined;
      const data = fs.readFileSync(descriptor);
      return stamp.equals(data.subarray(0, stamp.length)) ? data.subarray(stamp.length) : undefined;
    } finally {
      fs.closeSync(descriptor);
    }
  } catch {
    return undefined;
  }
}

/** V8 does not detect a damaged cache, so the file is synced before it gets its name. */
function writeCache(file: string, parts: readonly Buffer[]): void {
  const unfinished = `${file}.${process.pid}`;
  try {
    fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    try {
      fs.writeFileSync(unfinished, Buffer.concat(parts), { flag: "wx", mode: 0o600, flush: true });
      fs.renameSync(unfinished, file);
    } finally {
      fs.rmSync(unfinished, { force: true });
    }
  } catch {
    // A read-only or full home directory only makes the next start slower.
  }
}
