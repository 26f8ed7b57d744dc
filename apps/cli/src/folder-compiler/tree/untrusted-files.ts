import { basename, dirname, relative } from "node:path";
import type { Diagnostic } from "@flotilla/units";
import { fileDiagnostic } from "../draft.js";
import type { PathMount } from "../mounts.js";
import type { Tree } from "./tree.js";

/**
 * Reports the files that went into a folder although a container can write to them. The search avoids most.
 * It cannot know where a linked file leads, or a mount whose path comes from a variable.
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

  // The caller has chosen the folder itself, as one that mounts `.` must be.
  const ofFolder = written.covering(directory);
  return [...files].flatMap((file) => {
    const accepted = isDirectlyIn(directory, file) ? ofFolder : [];
    const entry = written.covering(file).find((one) => !accepted.includes(one));
    if (entry === undefined) return [];
    const message = `A container (${entry.writer}) can write to this file, and so change what the cluster runs.`;
    const hint = `Check the file and move it out of ${entry.path}, or mount that read-only.`;
    return fileDiagnostic(severity, file, { code: "bad-file", message, hint });
  });
}

/** Tells whether a file is in a directory, or in one of its drop-in directories. */
function isDirectlyIn(directory: string, file: string): boolean {
  const parent = dirname(file);
  const holder = basename(parent).endsWith(".d") ? dirname(parent) : parent;
  return [parent, holder].some((path) => relative(directory, path) === "");
}
