import { existsSync } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import { join, resolve, sep } from "node:path";
import {
  type IgnoreRule,
  isIgnored,
  mayKeepInside,
  parseIgnoreRule,
} from "../build/files/ignore.js";
import { ImageError } from "../errors.js";
import { type ByteString, fsPath } from "../system/bytes.js";
import { ignoreMissing } from "../system/failures.js";

/** Parses `PackPathOptions.omit` for the packed `directory`. */
export function parseOmitted(directory: string, omit: readonly string[]): IgnoreRule[] {
  return omit.flatMap((entry) => {
    refuseHostPath(directory, entry);
    // Names such as `[id].js` and `!notes` also stand for themselves.
    const literal = parseIgnoreRule(entry.replace(/[*?[\\!]|^\s/g, "\\$&").replace(/\s$/, "[$&]"));
    if (entry.startsWith("#")) return [literal];
    try {
      return [parseIgnoreRule(entry.trim()), literal];
    } catch (error) {
      if (existsSync(join(directory, entry))) return [literal];
      throw error;
    }
  });
}

/** As a pattern, such a path would match nothing, and the file would be packed without a word. */
function refuseHostPath(directory: string, entry: string): void {
  const prefix = resolve(directory) + sep;
  if (!entry.startsWith(prefix)) return;
  throw new ImageError("invalid-argument", `cannot omit ${entry}: it is not a relative path`, {
    hint: `write it relative to the packed directory, as in ${JSON.stringify(entry.slice(prefix.length))}`,
  });
}

/** True if a path below `root` gets no entry. An excluded directory stays if an exception keeps a file in it. */
export async function isOmitted(
  rules: readonly IgnoreRule[],
  root: ByteString,
  path: ByteString,
): Promise<boolean> {
  const relative = path.slice(root.length + 1);
  if (!isIgnored(rules, relative)) return false;
  if (!mayKeepInside(rules, relative)) return true;
  if (!(await lstat(fsPath(path)).catch(ignoreMissing))?.isDirectory()) return true;
  for (const name of await readdir(fsPath(path), "latin1")) {
    if (!(await isOmitted(rules, root, `${path}/${name}`))) return false;
  }
  return true;
}
