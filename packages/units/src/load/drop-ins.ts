import { resolveLink, type UnitFileSystem } from "./file-system.js";
import { folderNames } from "./search-path.js";

/**
 * Returns the drop-ins of `folders` (most specific first), sorted by file name, which is the order
 * of application. Among files with the same name the first wins, even if it is a mask.
 */
export function findDropIns(
  fileSystem: UnitFileSystem,
  folders: Iterable<string>,
): readonly string[] {
  const found = new Map<string, string>();
  for (const folder of folders) {
    for (const name of fileSystem.readFolder(folder) ?? []) {
      // Skip hidden files, which editors leave behind.
      if (!/^[^.].*\.conf$/s.test(name) || found.has(name)) continue;
      found.set(name, `${folder}/${name}`);
    }
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path);
}

/**
 * Returns the paths of a unit's drop-ins in one folder, in the order in which systemd applies them. For
 * `a-b@1.service` they come from `a-b@1.service.d`, `a-b@.service.d`, `a-.service.d` and `service.d`, among others.
 *
 * @example
 * ```ts
 * const dropIns = unitDropIns("web.service", "/etc/systemd/system", nodeFileSystem());
 * ```
 */
export function unitDropIns(
  name: string,
  folder: string,
  fileSystem: UnitFileSystem,
): readonly string[] {
  const owners = [...folderNames(name), name.slice(name.lastIndexOf(".") + 1)];
  const folders = owners.map((owner) => `${folder}/${owner}.d`);
  return findDropIns(fileSystem, folders).filter((path) => !isMasked(fileSystem, path));
}

/** True if the file is a link to /dev/null, which masks others with its name. */
export function isMasked(fileSystem: UnitFileSystem, path: string): boolean {
  const link = fileSystem.readLink(path);
  return link !== undefined && resolveLink(path, link) === "/dev/null";
}
