import { relative } from "node:path";
import { contentOf, draftsOf } from "../src/folder/compiler/folder.js";
import { loadFolder } from "../src/folder/compiler/load-folder.js";

/** Compiles a directory. Each of its `problems` is `SEVERITY FILE:LINE MESSAGE`. */
export function loaded(directory: string) {
  const folder = loadFolder(directory);
  const drafts = folder.units.flatMap(draftsOf);
  return {
    ...folder,
    names: drafts.map(({ name }) => name.name).sort(),
    texts: folder.units.map(contentOf),
    model: (unit: string) => drafts.find(({ name }) => name.name === unit)?.model(),
    problems: folder.diagnostics.map(
      ({ severity, file, span, message }) =>
        `${severity} ${relative(directory, file)}:${span.start.line} ${message}`,
    ),
  };
}
