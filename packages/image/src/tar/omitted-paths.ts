import { existsSync, lstatSync, readdirSync } from "node:fs";
import { join, resolve, sep } from "node:path";
import {
  type IgnoreRule,
  isIgnored,
  mayKeepInside,
  parseIgnoreRule,
} from "../build/files/ignore.js";
import { type ByteString, fsPath } from "../system/bytes.js";

/** Parses `PackPathOptions.omit` for the packed `directory`. */
export function parseOmitted(directory: string, omit: readonly string[]): IgnoreRule[] {
  const prefix = resolve(directory) + sep;
  // A path on the host also counts as the relative one. Otherwise its file would be packed.
  const entries = omit.flatMap((entry) =>
    entry.startsWith(prefix) ? [entry, entry.slice(prefix.length)] : entry,
  );
  return entries.flatMap((entry) => {
    // Names such as `[id].js` and `!notes` also stand for themselves.
    const literal = parseIgnoreRule(entry.replace(/[*?[\\!]|^\s/g, "\\$&").replace(/\s$/, "[$&]"));
    if (entry.startsWith("#")) return [literal];
    try {
      return [parseIgnoreRule(entry.trim()), literal];
    } catch (error) {
      // Without a star, it is more likely a name such as `[product-id]` than a mistyped pattern.
      if (!entry.includes("*") || existsSync(join(directory, entry))) return [literal];
      throw error;
    }
  });
}

/** True if a path below `root` gets no entry. An excluded directory stays if an exception keeps a file in it. */
export function isOmitted(
  rules: readonly IgnoreRule[],
  root: ByteString,
  path: ByteString,
): boolean {
  const relative = path.slice(root.length + 1);
  if (!isIgnored(rules, relative)) return false;
  if (!mayKeepInside(rules, relative)) return true;
  if (!lstatSync(fsPath(path), { throwIfNoEntry: false })?.isDirectory()) return true;
  const names = readdirSync(fsPath(path), "latin1");
  return names.every((name) => isOmitted(rules, root, `${path}/${name}`));
}
