import { unlinkSync } from "node:fs";

export { anonymousName } from "./anonymous-name.js";
export { chunksOf, freeChunk, freeingChunks, writeChunk } from "./chunks.js";
export { makeDirectories } from "./make-directories.js";
export { type MountTable, readMountTable } from "./mount-table.js";
export { replaceFile, replaceFileSync } from "./replace-file.js";
export { splitLines } from "./split-lines.js";
export { syncPath, syncPathSync } from "./sync-path.js";
export { IS_WINDOWS, isWindowsPath, withSlashes } from "./windows.js";

/** Deletes a file or a link, if it exists. */
export function unlinkIfPresent(path: string | Buffer): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

export { archivePartLabel, isUploadOf, labelIn, labelOf, uploadedFileLabel } from "./label.js";
