// Decides whether two mounts of containers reach the same data.
import { realpath, stat } from "node:fs/promises";

/** Containers often mount these without `:ro`, and keep no data there. */
const SYSTEM_PATH = /^\/(?:(?:dev|proc|run|sys|var\/run|etc\/localtime|etc\/timezone)(?:\/|$)|$)/;

/** Tells whether a mounted path of the host may have a container's data. */
export function isDataPath(path: string): boolean {
  return path.startsWith("/") && !SYSTEM_PATH.test(path);
}

/** Returns the first of these paths that is, contains or lies in one of the mounted `sources`. */
export async function findSharedPath(
  paths: readonly string[],
  sources: readonly string[],
): Promise<string | undefined> {
  for (const path of paths.filter(isDataPath)) {
    for (const source of sources.filter(isDataPath)) {
      if (await shareFiles(path, source).catch(() => false)) return path;
    }
  }
  return undefined;
}

async function shareFiles(first: string, second: string): Promise<boolean> {
  const [one, other] = [`${await realpath(first)}/`, `${await realpath(second)}/`];
  if (one.startsWith(other) || other.startsWith(one)) return true;
  // A volume that binds a directory has that mounted at its own path.
  const [a, b] = [await stat(first, { bigint: true }), await stat(second, { bigint: true })];
  return a.dev === b.dev && a.ino === b.ino;
}
