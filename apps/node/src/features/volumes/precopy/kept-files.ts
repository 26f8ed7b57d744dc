import type { Listing, Version } from "@flotilla/internal/tree-copy";

/** tar reads exclusions as lines, and drops their trailing spaces. Some versions interpret backslashes. */
const NOT_EXCLUDABLE = /[\n\\]|[^!-~\x80-\xff]$/;

/**
 * Returns the paths of the regular files that need no second copy. `matched` has the versions that the
 * first copy has, and `present` those of the stopped volume.
 */
export function keptFiles(matched: Listing, present: Listing): Set<string> {
  // The names of a hard-linked file stay linked only if they are in one archive.
  const outdated = new Set<Version>();
  for (const [path, version] of present) {
    if (matched.get(path) !== version || NOT_EXCLUDABLE.test(path)) outdated.add(version);
  }

  const kept = new Set<string>();
  for (const [path, version] of present) {
    if (version.startsWith("f") && !outdated.has(version)) kept.add(path);
  }
  return kept;
}
