import { basename, dirname } from "node:path";
import { SYSTEM_UNIT_PATHS, type UnitFileSystem, UnitStore } from "@flotilla/units";
import { nodeFileSystem } from "@flotilla/units/node";

/** Where texts are that are in no folder, as standard input: nothing is beside them. */
export const NO_FOLDER = "/dev/stdin";

/**
 * The units of a folder. One of systemd's has those of the others behind it: a drop-in in /etc/systemd/system can
 * be for a unit of /usr/lib/systemd/system.
 */
export function openFolder(
  folder: string,
  fileSystem: UnitFileSystem,
  label?: (path: string) => string,
): UnitStore {
  const paths = SYSTEM_UNIT_PATHS.includes(folder) ? [folder, ...SYSTEM_UNIT_PATHS] : [folder];
  return new UnitStore({ fileSystem, paths, ...(label && { label }) });
}

/** The disk with these texts, by absolute path, as if they were saved. */
export function diskWith(
  texts: ReadonlyMap<string, string>,
  disk: UnitFileSystem = nodeFileSystem(),
): UnitFileSystem {
  return {
    readFile: (path) => texts.get(path) ?? disk.readFile(path),
    sizeOf: (path) => (texts.has(path) ? undefined : disk.sizeOf?.(path)),
    readLink: (path) => (texts.has(path) ? undefined : disk.readLink(path)),
    readFolder: (path) => {
      const saved = disk.readFolder(path);
      // Folders of theirs are there, too, as if they had been made.
      const added = [...texts.keys()]
        .flatMap((one) => [one, dirname(one)])
        .filter((one) => dirname(one) === path)
        .map((one) => basename(one));
      return added.length === 0 ? saved : [...new Set([...(saved ?? []), ...added])];
    },
  };
}
