import type { LocalFiles } from "./types.js";

/**
 * Returns files that inspect and read each path once. A service may be converted several times, and
 * must name the same stored files each time, even if the user edits one meanwhile.
 */
export function readingOnce(files: LocalFiles): LocalFiles {
  return {
    inspect: memoized((path) => files.inspect(path)),
    read: memoized((path) => files.read(path)),
    // `Uploads` keeps the archives.
    pack: (...request) => files.pack(...request),
    ...(files.archive && { archive: files.archive.bind(files) }),
    ...(files.resolve && { resolve: files.resolve.bind(files) }),
  };
}

function memoized<T>(load: (path: string) => Promise<T>): (path: string) => Promise<T> {
  const results = new Map<string, Promise<T>>();
  return (path) => {
    const result = results.get(path) ?? load(path);
    results.set(path, result);
    return result;
  };
}
