import { basename, dirname, join, resolve } from "node:path";
import type { UnitFileSystem } from "@flotilla/units";
import { limitedFileSystem } from "../../../unit-files/unit-file-limit.js";

/** `quadletDropIns` or `unitDropIns`. */
type Lookup = (name: string, folder: string, fileSystem: UnitFileSystem) => readonly string[];

/**
 * Returns the drop-ins of a file from several directories, in the order in which they apply. Among those
 * with one name, Podman takes that of the most specific `.d` directory, and then that of the first directory.
 */
export function dropInsAmong(
  directories: readonly string[],
  name: string,
  lookup: Lookup,
): string[] {
  const disk = limitedFileSystem();
  const namesIn = (directory: string, folder: string): readonly string[] =>
    disk.readFolder(resolve(directory, basename(folder))) ?? [];
  const locate = (path: string): string => {
    const [folder, file] = [dirname(path), basename(path)];
    const directory = directories.find((one) => namesIn(one, folder).includes(file));
    return join(directory ?? "", basename(folder), file);
  };

  // The lookup sees the directories as one.
  const merged: UnitFileSystem = {
    readFolder: (folder) => directories.flatMap((directory) => namesIn(directory, folder)),
    readFile: (path) => disk.readFile(resolve(locate(path))),
    readLink: (path) => disk.readLink(resolve(locate(path))),
  };
  return lookup(name, "/tree", merged).map(locate);
}
