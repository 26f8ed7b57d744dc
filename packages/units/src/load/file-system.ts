/**
 * The file system that units are loaded from: `nodeFileSystem` in `@flotilla/units/node`, or
 * `memoryFileSystem`. Paths are absolute. Unreadable files count as missing.
 */
export interface UnitFileSystem {
  /** Returns a file's text, following links, or undefined if it is missing. */
  readFile(path: string): string | undefined;
  /** Returns the names in a directory, or undefined if it is missing. */
  readFolder(path: string): readonly string[] | undefined;
  /** Returns a symbolic link's unresolved target, or undefined if the path is not a link. */
  readLink(path: string): string | undefined;
  /** The size of a regular file in bytes. With it, a large file is read only if its unit is loaded. */
  sizeOf?(path: string): number | undefined;
}

/**
 * Creates an in-memory file system. `files` maps absolute paths to text, or to `{ link }` for a
 * symbolic link.
 *
 * @example
 * ```ts
 * memoryFileSystem({
 *   "/etc/systemd/system/a.service": "[Service]\nExecStart=/bin/true\n",
 *   "/etc/systemd/system/b.service": { link: "a.service" },
 * });
 * ```
 */
export function memoryFileSystem(
  files: Readonly<Record<string, string | { readonly link: string }>>,
): UnitFileSystem {
  const entries = new Map(Object.entries(files));
  const folders = new Map<string, Set<string>>();
  for (const path of entries.keys()) {
    for (let at = path.lastIndexOf("/"); at >= 0; at = path.lastIndexOf("/", at - 1)) {
      const folder = path.slice(0, at) || "/";
      const name = path.slice(at + 1).split("/")[0]!;
      folders.set(folder, (folders.get(folder) ?? new Set()).add(name));
      if (at === 0) break;
    }
  }
  const readFile = (path: string, links = LINKS_MAX): string | undefined => {
    const entry = entries.get(path);
    if (typeof entry !== "object") return entry;
    return links === 0 ? undefined : readFile(resolveLink(path, entry.link), links - 1);
  };
  return {
    readFile: (path) => readFile(path),
    readFolder: (path) => {
      const names = folders.get(path);
      return names === undefined ? undefined : [...names];
    },
    readLink: (path) => {
      const entry = entries.get(path);
      return typeof entry === "object" ? entry.link : undefined;
    },
  };
}

/** Maximum length of a chain of symbolic links, as in Linux. */
const LINKS_MAX = 40;

/** The absolute path that a link at `path` leads to. */
export function resolveLink(path: string, target: string): string {
  const whole = target.startsWith("/")
    ? target
    : `${path.slice(0, path.lastIndexOf("/"))}/${target}`;
  const parts: string[] = [];
  for (const part of whole.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return `/${parts.join("/")}`;
}
