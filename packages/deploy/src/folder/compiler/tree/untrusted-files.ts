import { basename, dirname, relative } from "node:path";
import type { Diagnostic } from "@flotilla/units";
import { fileDiagnostic } from "../draft.js";
import type { PathMount } from "../mounts.js";
import { isOfOthers, type Tree } from "./tree.js";
import type { WrittenPath } from "./written-paths.js";

/**
 * Reports the files that went into a folder although others can write to them. The search avoids most.
 * It does not enter drop-in directories, and cannot know where a linked file leads, or a mount whose path comes from a variable.
 */
export function untrustedFiles(
  { directory, written }: Tree,
  files: Iterable<string>,
  mounts: readonly PathMount[],
  severity: Diagnostic["severity"],
): Diagnostic[] {
  for (const { source, draft, line } of mounts.filter(({ readOnly }) => !readOnly)) {
    const { file, span } = draft.placeOf(line);
    written.add([{ path: source, writer: `${file}:${span.start.line}` }]);
  }

  // The user has named the folder itself, so its own files are read even if it mounts `.`.
  const ofFolder = written.covering(directory);
  const problems = [...files].flatMap((file) => {
    const accepted = isDirectlyIn(directory, file) ? ofFolder : [];
    const entry = written.covering(file).find((one) => !accepted.includes(one));
    if (entry === undefined) return dropInOfOthers(file, directory, severity);
    const message = `A container (${entry.writer}) can write to this file, and so change what the cluster runs.`;
    const hint = `Check the file and move it out of ${entry.path}, or mount that read-only.`;
    return fileDiagnostic(severity, file, { code: "bad-file", message, hint });
  });
  return [...ofFolder.slice(0, 1).map((entry) => writableFolder(directory, entry)), ...problems];
}

function dropInOfOthers(
  file: string,
  folder: string,
  severity: Diagnostic["severity"],
): Diagnostic[] {
  const parent = dirname(file);
  if (!parent.endsWith(".d")) return [];
  const open = [parent, dirname(parent)]
    .filter((path) => relative(folder, path) !== "")
    .find((path) => isOfOthers(path, folder));
  if (open === undefined) return [];

  const message = `Another user can write to ${open}, and so change what the cluster runs.`;
  const hint = "Check the file, and give that directory the folder's owner and mode.";
  return [fileDiagnostic(severity, file, { code: "bad-file", message, hint })];
}

function writableFolder(directory: string, { writer }: WrittenPath): Diagnostic {
  const message = `The folder lies in a writable mount (${writer}). If that is used in place, its container can add a unit.`;
  const hint = "Mount it read-only, or mount only the directories with data.";
  return fileDiagnostic("warning", directory, { code: "writable-folder", message, hint });
}

/** Tells whether a file is in a directory, or in one of its drop-in directories. */
function isDirectlyIn(directory: string, file: string): boolean {
  const parent = dirname(file);
  const holder = basename(parent).endsWith(".d") ? dirname(parent) : parent;
  return [parent, holder].some((path) => relative(directory, path) === "");
}
