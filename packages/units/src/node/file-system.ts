import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { NODE_FILE_SYSTEM_OPTIONS } from "../known-options.js";
import { resolveLink, type UnitFileSystem } from "../load/file-system.js";
import { decodeUnitFile } from "./decode.js";

/**
 * Returns the real file system, for `UnitStore`. With `root`, paths and absolute link targets are
 * relative to that directory, as with `systemctl --root`. `beforeRead` receives each file's path
 * and size, and may throw to reject a file that is too large.
 *
 * @example
 * ```ts
 * const store = new UnitStore({ fileSystem: nodeFileSystem({ root: "/srv/image" }) });
 * store.load("no-such.service").state; // "not-found"
 * ```
 */
export function nodeFileSystem(
  options: { root?: string; beforeRead?: (path: string, bytes: number) => void } = {},
): UnitFileSystem {
  warnOfUnknownOptions("nodeFileSystem", options, NODE_FILE_SYSTEM_OPTIONS);
  const root = (options.root ?? "").replace(/\/+$/, "");
  const resolve = (path: string): string => (root === "" ? path : resolveBelow(root, path));
  const sizeOf = (path: string): number | undefined => {
    const stats = attempt(() => statSync(resolve(path)));
    // Reading a pipe or device could block forever. systemd does not treat them as unit files
    // either.
    return stats?.isFile() ? stats.size : undefined;
  };
  return {
    sizeOf,
    readFile: (path) => {
      const bytes = sizeOf(path);
      if (bytes === undefined) return undefined;
      options.beforeRead?.(path, bytes);
      return attempt(() => decodeUnitFile(readFileSync(resolve(path))));
    },
    readFolder: (path) => attempt(() => readdirSync(resolve(path))),
    readLink: (path) => {
      const name = path.lastIndexOf("/");
      return attempt(() => readlinkSync(resolve(path.slice(0, name)) + path.slice(name)));
    },
  };
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Maximum number of symbolic links in one path, as in Linux. */
const LINKS_MAX = 40;

/** Resolves a path inside `root`, so that no link can escape it. */
function resolveBelow(root: string, path: string): string {
  let at = "/";
  let links = 0;
  const parts = path.split("/").reverse();
  while (parts.length > 0) {
    const next = resolveLink(`${at}/`, parts.pop()!);
    const link = attempt(() => readlinkSync(root + next));
    if (link === undefined) at = next;
    else if (++links > LINKS_MAX) throw new Error(`${path} has too many levels of symbolic links`);
    else {
      parts.push(...link.split("/").reverse());
      if (link.startsWith("/")) at = "/";
    }
  }
  return root + at;
}
