// Follows the relative imports of TypeScript files.
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** A relative import or re-export. One of only types runs no code. */
const IMPORT = /^(?:import|export) (?!type )[^;"]*from "(\.[^"]*)\.js"/gm;

/** Returns a file and those whose code it imports by relative paths, directly or not, if `isWanted` accepts them. */
export function importsOf(file, isWanted = () => true) {
  const files = new Set([file]);
  // A Set's iterator also visits the entries that are added meanwhile.
  for (const each of files) {
    for (const [, path] of readFileSync(each, "utf8").matchAll(IMPORT)) {
      const imported = join(dirname(each), `${path}.ts`);
      if (isWanted(imported) && existsSync(imported)) files.add(imported);
    }
  }
  return [...files];
}
