import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { pathMatch } from "@flotilla/units";

/** Returns the sorted paths that match a shell pattern (glob(3)). Wildcards skip dotfiles. */
export function globPaths(pattern: string): readonly string[] {
  const parts = pattern.split("/").filter(Boolean);
  return parts.reduce<readonly string[]>((paths, part) => paths.flatMap(below(part)), ["/"]);
}

function below(part: string): (path: string) => readonly string[] {
  if (!/[*?[]/.test(part)) return (path) => [join(path, part)].filter(existsSync);
  const hidden = part.startsWith(".");
  return (path) =>
    entriesOf(path)
      .filter((name) => (hidden || !name.startsWith(".")) && pathMatch(part, name))
      .sort()
      .map((name) => join(path, name))
      .filter(existsSync);
}

/** Lists a directory. Returns an empty list if it is unreadable. */
export function entriesOf(path: string): readonly string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
