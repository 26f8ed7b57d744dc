// The Compose of Docker's snap reads only home directories and the snap's own, but a move writes elsewhere.
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { isWithin } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import type { ProjectOptions } from "../journal/records.js";

/** Returns options that Compose can read. If the snap's directory `common` exists, it copies the move's files there. */
export async function readableOptions(
  options: ProjectOptions,
  migrateDirectory: string,
  common = "/var/snap/docker/common",
): Promise<ProjectOptions> {
  if (!existsSync(common)) return options;

  const placeOf = (path: string): string =>
    isWithin(path, migrateDirectory)
      ? join(common, "flotilla-migrate", relative(migrateDirectory, path))
      : path;
  // A generated project has its .env in its own folder.
  const { directory, files, envFiles } = options;
  for (const path of [...files, ...envFiles, join(directory, ".env")]) {
    if (placeOf(path) === path) continue;
    await replaceFile(placeOf(path), await readFile(path), { directoryMode: 0o700 });
  }
  return {
    ...options,
    directory: placeOf(directory),
    files: files.map(placeOf),
    envFiles: envFiles.map(placeOf),
  };
}
